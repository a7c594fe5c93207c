// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Error is an error response of the registry.
type Error struct {
	// Status is the HTTP status; 409 means that the schema is incompatible.
	Status int
	// Code is the registry's error code, which is more specific than the status: 40401 for an
	// unknown subject, 40402 for an unknown version, 40403 for an unknown schema, 42201 for an
	// invalid schema. It equals Status if the response contains none.
	Code    int
	Message string
	// Request is the method and path of the request, without the server.
	Request string
}

// Error returns the request with the registry's message and error code.
func (e *Error) Error() string {
	return fmt.Sprintf("schema registry: %s: %s (error code %d)", e.Request, brief(e.Message), e.Code)
}

// quotedSchema matches a whole schema in the message about an incompatible one.
var quotedSchema = regexp.MustCompile(`(?s)\{oldSchema: ?'.*?'\}(, )?`)

// The lengths of the beginning and the end that are kept of a long message. The end has the compatibility level.
const briefHead, briefTail = 400, 100

// brief returns a message of the registry without the schemas that it quotes, and without its middle if it is still long.
func brief(message string) string {
	message = quotedSchema.ReplaceAllString(message, "")
	if len(message) <= briefHead+briefTail {
		return message
	}
	return strings.ToValidUTF8(message[:briefHead]+" … "+message[len(message)-briefTail:], "")
}

// maxMessage limits how much of an unexpected response is quoted.
const maxMessage = 200

func responseError(request string, status int, body []byte) *Error {
	e := &Error{Status: status, Request: request}
	var answer struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}
	if json.Unmarshal(body, &answer) == nil {
		e.Code, e.Message = answer.Code, answer.Message
	}
	if e.Code == 0 {
		e.Code = status
	}
	if e.Message == "" {
		e.Message = fmt.Sprintf("%d %s %.*q", status, http.StatusText(status), maxMessage, body[:min(len(body), maxMessage)])
	}
	return e
}

// unavailable reports whether the response came from a proxy in front of the registry.
func (e *Error) unavailable() bool {
	return e.Status == http.StatusBadGateway || e.Status == http.StatusServiceUnavailable || e.Status == http.StatusGatewayTimeout
}

// noRoute is the message of a registry for a path that it does not have.
const noRoute = "HTTP 404 Not Found"

// foreign reports whether the URL does not lead to the API of a registry.
func (e *Error) foreign() bool {
	switch e.Status {
	case http.StatusNotFound:
		return e.Message == noRoute || strings.HasPrefix(e.Message, "404 ")
	case http.StatusMethodNotAllowed, http.StatusProxyAuthRequired:
		return true
	}
	return e.Status < 400
}

// classify marks temporary errors, such as an overloaded or failing server, as retriable.
// Rejected credentials, and responses that do not come from a registry, are fatal: they say nothing
// about a record. Other rejections, such as that of an incompatible schema, are permanent.
func (e *Error) classify() error {
	if e.Status >= 500 || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout {
		return connect.Retriable(e)
	}
	if e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden || e.foreign() {
		return &connect.FatalError{Err: e}
	}
	return e
}
