// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"net/http"
	"time"
)

// stream is a response of one JSON object in each line. It may take longer than requestTimeout, as long as the client
// keeps reading.
type stream struct {
	produce func(*lineWriter) error
}

// lineWriter writes the lines of a stream. The status is sent with the first one, so that an error before it has its own.
type lineWriter struct {
	w       http.ResponseWriter
	control *http.ResponseController
	buf     *bufio.Writer
	started bool
	renewed time.Time
	err     error // the client has disconnected
}

func (s *stream) send(w http.ResponseWriter) {
	out := &lineWriter{w: w, control: http.NewResponseController(w), buf: bufio.NewWriterSize(w, 64<<10)}
	// The deadline for reading the request would cancel its context.
	_ = out.control.SetReadDeadline(time.Time{}) // fails without a connection, as in tests
	err := s.produce(out)
	if err != nil && !out.started {
		answer(w, nil, err)
		return
	}
	out.start()
	if err != nil {
		text, _ := encode(errorBody{problemOf(err).Status, problemOf(err).Message})
		_, _ = out.buf.Write(text)
	}
	out.renew()
	_ = out.buf.Flush() // an error means that the client has disconnected
	if err != nil {
		_ = out.control.Flush()
		panic(http.ErrAbortHandler) // ends the connection, so that the client does not take the response for complete
	}
}

func (o *lineWriter) start() {
	if !o.started {
		o.started = true
		o.w.Header().Set("Content-Type", linesType)
		o.w.Header().Set("X-Content-Type-Options", "nosniff")
		o.w.WriteHeader(http.StatusOK)
	}
}

// renew gives the client time to read the next bytes.
func (o *lineWriter) renew() {
	if now := time.Now(); now.Sub(o.renewed) > time.Second {
		o.renewed = now
		_ = o.control.SetWriteDeadline(now.Add(requestTimeout))
	}
}

// write writes a line of JSON. It returns false if the client has disconnected.
func (o *lineWriter) write(line []byte) bool {
	o.start()
	o.renew()
	if _, o.err = o.buf.Write(line); o.err == nil {
		o.err = o.buf.WriteByte('\n')
	}
	return o.err == nil
}

// flush sends what has been written, and the status.
func (o *lineWriter) flush() {
	o.start()
	o.renew()
	if o.err = o.buf.Flush(); o.err == nil {
		o.err = o.control.Flush()
	}
}
