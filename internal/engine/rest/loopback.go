// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
)

// errNotLocal is the response to a foreign request on a loopback listener.
var errNotLocal = &problem.Error{Status: http.StatusForbidden, Message: "This listener only accepts local requests, but the Host or Origin header names another host."}

// GuardLoopback protects the handler of another listener as the REST API is protected: on a loopback address, it refuses
// requests with a foreign Host or Origin header, which web pages can send by DNS rebinding or across sites.
func GuardLoopback(l net.Listener, next http.Handler) http.Handler {
	if !onLoopback(l) {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !localHost(r, func(string) bool { return false }) {
			answer(w, nil, errNotLocal)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func onLoopback(l net.Listener) bool {
	addr, ok := l.Addr().(*net.TCPAddr)
	return ok && addr.IP.IsLoopback()
}

// localHost reports whether the Host header names this machine, and the Origin header as well or an allowed origin.
func localHost(r *http.Request, allowed func(origin string) bool) bool {
	if !isLocalName(r.Host) {
		return false
	}
	origin := r.Header.Get("Origin")
	if origin == "" || allowed(origin) {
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
