// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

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
