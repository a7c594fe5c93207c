// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
)

// errorBody is the body of every error.
type errorBody struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// answer writes a result or an error. It is the only function that maps errors to a status: a
// *problem.Error has its own, all others are 500, as in Kafka Connect.
func answer(w http.ResponseWriter, result any, err error) {
	if err != nil {
		p := problemOf(err)
		write(w, p.Status, errorBody{p.Status, p.Message})
		return
	}
	r, ok := result.(*reply)
	if !ok {
		r = &reply{status: http.StatusOK, body: result}
	}
	if r.location != "" {
		w.Header().Set("Location", r.location)
	}
	if r.notice != "" {
		w.Header().Set("Connectd-Notice", r.notice)
	}
	if r.etag != "" {
		w.Header().Set("ETag", r.etag)
	}
	write(w, r.status, r.body)
}

func problemOf(err error) *problem.Error {
	var p *problem.Error
	if errors.As(err, &p) {
		return p
	}
	var tooLarge *http.MaxBytesError
	if errors.As(err, &tooLarge) {
		return &problem.Error{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf("Request body exceeds the limit of %d bytes", tooLarge.Limit)}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return &problem.Error{Status: http.StatusInternalServerError, Message: "Request timed out. " + err.Error()}
	}
	return &problem.Error{Status: http.StatusInternalServerError, Message: err.Error()}
}

func write(w http.ResponseWriter, status int, body any) {
	if body == nil {
		if status == http.StatusOK {
			w.Header().Set("Content-Type", "application/json")
		}
		w.WriteHeader(status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	text, ready := body.([]byte)
	if !ready {
		var err error
		if text, err = encode(body); err != nil {
			status, text = http.StatusInternalServerError, nil
		}
	}
	w.WriteHeader(status)
	// An error means that the client has disconnected.
	_, _ = w.Write(text)
}

// encode returns the JSON text of a response, with a trailing newline.
func encode(body any) ([]byte, error) {
	var text bytes.Buffer
	err := encodeTo(&text, body)
	return text.Bytes(), err
}

// appendTo appends a value to a JSON text.
func appendTo(out *bytes.Buffer, value any) error {
	err := encodeTo(out, value)
	if err == nil {
		out.Truncate(out.Len() - 1) // the newline
	}
	return err
}

func encodeTo(out *bytes.Buffer, body any) error {
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	return enc.Encode(body)
}

func statusLine(status int) string { return fmt.Sprintf("%d %s", status, http.StatusText(status)) }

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
