// SPDX-License-Identifier: Apache-2.0

// Package client calls the REST API of a worker, of connectd or of Kafka Connect, for the commands.
// Its errors are sentences for people, and have the exit code of the command.
package client

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/exit"
)

// AddressVariable is the environment variable with the address of the worker.
const AddressVariable = "CONNECTD_WORKER"

// DefaultAddress is the address of the worker if neither a flag nor AddressVariable sets one.
const DefaultAddress = "http://127.0.0.1:8083"

// Address returns the address of the worker that the environment sets, or the default.
func Address() string {
	if address := os.Getenv(AddressVariable); address != "" {
		return address
	}
	return DefaultAddress
}

// Client calls one worker.
type Client struct {
	address string
	// wait limits how long a request that conflicts with a rebalance is repeated.
	wait time.Duration
}

// New returns a client for an address.
func New(address string) *Client {
	return &Client{address: URL(address), wait: 30 * time.Second}
}

// URL returns the URL of an address such as http://host:8083, http://host:8083/ or host:8083.
func URL(address string) string {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return strings.TrimSuffix(address, "/")
}

// String returns the address without a password.
func (c *Client) String() string {
	if u, err := url.Parse(c.address); err == nil {
		return u.Redacted()
	}
	return c.address
}

// Refusal is an error response.
type Refusal struct {
	Status  int
	Message string
}

func (r *Refusal) Error() string { return r.Message }

// NotFound reports whether the worker has responded that something does not exist.
func NotFound(err error) bool {
	var r *Refusal
	return errors.As(err, &r) && r.Status == http.StatusNotFound
}

// Suggest improves the error of a request about a connector: if there is none of this name, it suggests the nearest.
func (c *Client) Suggest(ctx context.Context, connector string, err error) error {
	var all []string
	if !NotFound(err) || c.Get(ctx, "/connectors", &all) != nil || slices.Contains(all, connector) {
		return err
	}
	hint := "connectd get lists the connectors"
	if near := connect.Nearest(connector, all); near != "" {
		hint = "did you mean " + near + "?"
	} else if len(all) == 0 {
		hint = "the worker has no connectors"
	}
	return exit.Invalidf("connector %s does not exist (%s)", connector, hint)
}

// Unsupported reports whether the worker does not have the route.
func Unsupported(err error) bool {
	var r *Refusal
	return errors.As(err, &r) && (r.Status == http.StatusNotFound && r.Message == "HTTP 404 Not Found" || r.Status == http.StatusMethodNotAllowed)
}

// Path returns a path with escaped segments.
func Path(segments ...string) string {
	var out strings.Builder
	for _, s := range segments {
		out.WriteString("/" + url.PathEscape(s))
	}
	return out.String()
}

// Get sends a GET request and decodes the response into answer.
func (c *Client) Get(ctx context.Context, path string, answer any) error {
	return c.Call(ctx, http.MethodGet, path, nil, answer)
}

// Read is like Get, and returns the entity tag of the response. Workers of Kafka Connect have none.
func (c *Client) Read(ctx context.Context, path string, answer any) (tag string, err error) {
	header, err := c.exchange(ctx, http.MethodGet, path, "", nil, answer)
	return header.Get("ETag"), err
}

// Replace sends a PUT request, which the worker refuses if the entity tag has changed. An empty tag replaces anything.
func (c *Client) Replace(ctx context.Context, path, tag string, body any) error {
	_, err := c.exchange(ctx, http.MethodPut, path, tag, body, nil)
	return err
}

// rebalancing is how requests are repeated while the workers of a group rebalance.
var rebalancing = backoff.Policy{Initial: 100 * time.Millisecond, Max: 2 * time.Second}

// temporary matches the messages of conflicts that end with a rebalance.
var temporary = regexp.MustCompile(`rebalanc|stale configuration|conflicting operation`)

// Call sends a request with body as JSON, nil for none, and decodes the response into answer, which may be nil. It
// repeats requests that a worker of Kafka Connect refuses during a rebalance.
func (c *Client) Call(ctx context.Context, method, path string, body, answer any) error {
	_, err := c.exchange(ctx, method, path, "", body, answer)
	return err
}

func (c *Client) exchange(ctx context.Context, method, path, tag string, body, answer any) (http.Header, error) {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	retries, until := backoff.Retries{Policy: rebalancing}, time.Now().Add(c.wait)
	for {
		got, header, err := c.once(ctx, method, path, tag, text)
		if err == nil {
			if answer == nil || len(got) == 0 {
				return header, nil
			}
			if err := json.Unmarshal(got, answer); err != nil {
				return nil, exit.Environmentf("%s%s returned an unexpected response: %w", c, path, err)
			}
			return header, nil
		}
		var r *Refusal
		if !errors.As(err, &r) || r.Status != http.StatusConflict || !temporary.MatchString(r.Message) || time.Now().After(until) {
			return nil, err
		}
		if !backoff.Wait(ctx, retries.Next()) {
			return nil, err
		}
	}
}

func (c *Client) once(ctx context.Context, method, path, tag string, body []byte) ([]byte, http.Header, error) {
	resp, err := c.send(ctx, method, path, tag, body)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, nil, exit.Environmentf("read the response of %s: %w", c, err)
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return nil, nil, c.refusal(resp.StatusCode, text)
	}
	return text, resp.Header, nil
}

// Answer sends a GET request and returns the response whatever its status.
func (c *Client) Answer(ctx context.Context, path string) (status int, text []byte, err error) {
	resp, err := c.send(ctx, http.MethodGet, path, "", nil)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(resp.Body)
	return resp.StatusCode, text, err
}

// Open sends a GET request and returns the body of the response, which the caller closes.
func (c *Client) Open(ctx context.Context, path string) (io.ReadCloser, error) {
	resp, err := c.send(ctx, http.MethodGet, path, "", nil)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		return nil, errors.Join(err, c.refusal(resp.StatusCode, text))
	}
	return resp.Body, nil
}

func (c *Client) send(ctx context.Context, method, path, tag string, body []byte) (*http.Response, error) {
	if u, err := url.Parse(c.address); err != nil || u.Host == "" {
		return nil, exit.Invalidf("invalid address of a worker %q: it must be of the form http://host:port", c)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.address+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if tag != "" {
		req.Header.Set("If-Match", tag)
	}
	agent, err := withCertificate()
	if err != nil {
		return nil, err
	}
	resp, err := agent.Do(req)
	if err != nil {
		return nil, c.unavailable(ctx, err)
	}
	if resp.StatusCode == http.StatusUnauthorized {
		resp.Body.Close()
		return nil, exit.Invalidf("%s requires a valid user and password: set %s=https://USER:PASSWORD@HOST:PORT", c, AddressVariable)
	}
	return resp, nil
}

// unavailable says what to do if no worker responds.
func (c *Client) unavailable(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err // without the address, which the message has
	}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" && op.Err != nil {
		err = op.Err
	}
	var unknown x509.UnknownAuthorityError
	if errors.As(err, &unknown) {
		return exit.Environmentf("cannot verify the certificate of %s (%w): set SSL_CERT_FILE to a PEM file with its authority", c, err)
	}
	if strings.Contains(err.Error(), "certificate required") {
		return exit.Environmentf("%s requires a client certificate: set %s to a PEM file with a certificate and its key", c, CertificateVariable)
	}
	return exit.Environmentf("no worker is available at %s (%w): start one with `connectd run`, or set the address with --worker or %s", c, err, AddressVariable)
}

// refusal returns an error response as its sentence. Requests that are wrong in themselves have the exit code of
// invalid input.
func (c *Client) refusal(status int, text []byte) error {
	r, ok := ParseError(text)
	if !ok {
		return exit.Environmentf("%s returned status %d and is not a worker", c, status)
	}
	code := exit.Environment
	if status < http.StatusInternalServerError && status != http.StatusConflict && status != http.StatusPreconditionFailed {
		code = exit.BadInput
	}
	return exit.With(code, r)
}

// ParseError returns the error that a response, or a line of one, consists of.
func ParseError(text []byte) (*Refusal, bool) {
	var body struct {
		Code    int `json:"error_code"`
		Message string
	}
	if !bytes.HasPrefix(text, []byte(`{"error_code"`)) || json.Unmarshal(text, &body) != nil {
		return nil, false
	}
	message, _, _ := strings.Cut(body.Message, "\nYou can also find the above list of errors")
	return &Refusal{body.Code, message}, true
}

// AddFlag adds the flag --worker to a command and the commands below it. Help does not show the address in the
// environment, which can have a password.
func AddFlag(cmd *cobra.Command, address *string) {
	flags := cmd.PersistentFlags()
	flags.StringVar(address, "worker", Address(), "REST address of the worker; "+AddressVariable+" sets the default")
	flags.Lookup("worker").DefValue = DefaultAddress
}
