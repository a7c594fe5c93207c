// SPDX-License-Identifier: Apache-2.0

package access

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
)

// CrossOrigin permits web pages of other origins to use the API. The zero value permits none.
type CrossOrigin struct {
	any     bool
	origins []*regexp.Regexp
	methods string
}

// ParseCrossOrigin parses access.control.allow.origin and access.control.allow.methods. As in Kafka Connect 4, the origins
// are regular expressions, separated by commas; * permits all.
func ParseCrossOrigin(origins, methods string) (CrossOrigin, error) {
	out := CrossOrigin{methods: cmp.Or(strings.ReplaceAll(methods, " ", ""), "GET,POST,HEAD")}
	for _, origin := range strings.Split(origins, ",") {
		switch origin = strings.TrimSpace(origin); origin {
		case "":
		case "*":
			out.any = true
		default:
			pattern, err := regexp.Compile(`^(?i:` + origin + `)$`)
			if err != nil {
				return out, fmt.Errorf("%s is neither * nor a regular expression: %w", origin, err)
			}
			out.origins = append(out.origins, pattern)
		}
	}
	return out, nil
}

// allows reports whether a page of this origin can use the API.
func (c *CrossOrigin) allows(origin string) bool {
	if origin == "" || c.any {
		return origin != ""
	}
	for _, pattern := range c.origins {
		if pattern.MatchString(origin) {
			return true
		}
	}
	return false
}

// Apply adds the headers from which a browser learns what a page can do.
func (c *CrossOrigin) Apply(h http.Header, r *http.Request) {
	if !c.any && len(c.origins) == 0 {
		return
	}
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if !c.allows(origin) {
		return
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	if Preflight(r) {
		h.Set("Access-Control-Allow-Methods", c.methods)
		h.Set("Access-Control-Allow-Headers", "Content-Type")
		h.Set("Access-Control-Max-Age", "60") // in seconds
	}
}

// Preflight reports whether a browser asks what a page can do. It never sends a password.
func Preflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
}

// ErrNotLocal is the response to a foreign request on a loopback listener.
var ErrNotLocal = &problem.Error{Status: http.StatusForbidden, Message: "This listener only accepts local requests, but the Host or Origin header names another host."}

// OnLoopback reports whether only this machine can reach a listener.
func OnLoopback(l net.Listener) bool {
	addr, ok := l.Addr().(*net.TCPAddr)
	return ok && addr.IP.IsLoopback()
}

// LocalHost reports whether the Host header names this machine, and the Origin header as well or an allowed origin.
func (c *CrossOrigin) LocalHost(r *http.Request) bool {
	if !isLocalName(r.Host) {
		return false
	}
	origin := r.Header.Get("Origin")
	if origin == "" || c.allows(origin) {
		return true
	}
	u, err := url.Parse(origin)
	return err == nil && isLocalName(u.Host)
}

func isLocalName(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]")
	}
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}
