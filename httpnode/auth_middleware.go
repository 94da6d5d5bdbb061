package httpnode

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// Security configures TLS and authentication. The zero value allows all access from the networks that
// Config.OpenTo describes. Peer authentication works only if the node is served by Run, not if the caller serves
// Handler itself.
type Security = auth.Config

// checkAuthExemptPaths returns an error if a URL path in paths is not one of the health and metrics endpoints, which
// alone may be served without authentication.
func checkAuthExemptPaths(paths []string) error {
	for _, path := range paths {
		switch path {
		case healthPath, readyPath, startupPath, metricsPath:
		default:
			return fmt.Errorf("httpnode: %q cannot be exempt from authentication; only /healthz, /readyz, /startupz and /metrics can", path)
		}
	}
	return nil
}

// denialReason is the reason why a request was denied.
type denialReason uint8

const (
	deniedPeer       denialReason = iota // not an authenticated peer
	deniedPlaintext                      // no TLS
	deniedSecret                         // missing or unknown secret
	deniedPermission                     // the client lacks the permission
	denialReasonCount
)

func (d denialReason) String() string {
	return [denialReasonCount]string{"no_proof", "no_tls", "no_secret", "no_right"}[d]
}

type connContextKey struct{}

// contextWithConn is the http.Server.ConnContext hook that stores each connection in the context of its requests.
func contextWithConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connContextKey{}, conn)
}

// connOf returns the connection of r, or nil if the caller serves Handler itself.
func connOf(r *http.Request) *limitedConn {
	conn, _ := r.Context().Value(connContextKey{}).(*limitedConn)
	return conn
}

// isLocalListener reports whether listener is bound to a loopback address.
func isLocalListener(listener net.Listener) bool {
	address, ok := listener.Addr().(*net.TCPAddr)
	return ok && address.IP.IsLoopback()
}

// requirePeerAuthAndTLS is middleware that accepts peer messages only from authenticated peers, and rejects plaintext
// client requests where TLS is required.
func (n *Node) requirePeerAuthAndTLS(next http.Handler) http.Handler {
	if n.guard == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var conn *auth.Conn
		if accepted := connOf(r); accepted != nil {
			conn, _ = accepted.Conn.(*auth.Conn)
		}
		if conn != nil {
			r.TLS = conn.TLS() // package auth terminates TLS, so net/http has not set it
		}
		switch {
		case r.URL.Path == peers.Path:
			if conn == nil || r.ProtoMajor != 1 || !conn.AcceptsPeerMessages() {
				n.denied[deniedPeer].Add(1)
				w.Header().Set("Connection", "close") // the body may be endless
				writeError(w, r, http.StatusForbidden, "Peer authentication required")
				return
			}
		case !n.guard.AllowsPlaintext(r.URL.Path) && r.TLS == nil:
			n.denied[deniedPlaintext].Add(1)
			w.Header().Set("Connection", "close")
			writeError(w, r, http.StatusBadRequest, "This node speaks TLS: use an https:// URL")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// withAuthorization wraps the handler of a route with authentication, the permission check and auditing.
func (n *Node) withAuthorization(rt *route) httprouter.Handle {
	if n.guard == nil || rt.permission == auth.Public {
		return rt.handle
	}
	return func(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
		if rt.path == listingPath && rt.permission == auth.Read && isWatchRequest(r) {
			r = withSecretFromCookie(r)
		}
		if rt.permission == auth.Write && (len(r.Header[idempotencyKeyHeader]) > 0 || rt.path == listingPath) { // it may leave a record
			r = n.withClientName(r)
		}
		prefix := ""
		if rt.prefix != nil {
			prefix = rt.prefix(r, params)
		}
		isTransaction := rt.path == listingPath && rt.permission == auth.Write
		if isTransaction || rt.path == readPath || rt.path == watchPath || rt.path == releasePath { // the keys are in the body
			n.handleOrDeny(w, r, params, rt, n.guard.AuthorizeForSomeKeys(r, rt.permission))
			return
		}
		client, denied := n.guard.Authorize(r, rt.permission, prefix)
		isChange := r.Method == http.MethodPost && !isBytesRequest(r)
		if denied == nil && rt.permission == auth.Write && (isChange || isConditional(r.Header)) {
			denied = n.requireReadPermission(r, prefix)
		}
		if rt.audited && client != nil {
			a := &auditWriter{ResponseWriter: w, status: http.StatusOK}
			defer n.writeAuditEntry(r, client, prefix, a)
			n.handleOrDeny(a, r, params, rt, denied)
			a.completed = true
			return
		}
		n.handleOrDeny(w, r, params, rt, denied)
	}
}

// requireReadPermission returns a denial unless the client has the read permission for key. It is called for writes
// whose response can reveal the key's value.
func (n *Node) requireReadPermission(r *http.Request, key string) *auth.Denial {
	if _, denied := n.guard.Authorize(r, auth.Read, key); denied != nil {
		return &auth.Denial{Status: http.StatusForbidden, Reason: "A write that depends on the key's current value also requires the read permission. Nothing was written"}
	}
	return nil
}

// authorizeChanges reports whether the client has the permissions for every key that a PUT or a transaction changes.
// If not, it writes the error response.
func (n *Node) authorizeChanges(w http.ResponseWriter, r *http.Request, changes []wire.Change) bool {
	for i := range changes {
		c := &changes[i]
		permission := auth.Write
		if c.Action == wire.Check {
			permission = auth.Read
		}
		_, denied := n.guard.Authorize(r, permission, c.Key)
		if denied == nil && (c.NeedsQuorum() || c.Action == wire.Add || c.Action == wire.Amend) {
			denied = n.requireReadPermission(r, c.Key)
		}
		if denied != nil {
			if r.URL.Path == listingPath {
				denied = &auth.Denial{Status: denied.Status, Reason: fmt.Sprintf("changes[%d]: %s", i, denied.Reason)}
			}
			n.writeDenial(w, r, denied)
			return false
		}
	}
	return true
}

// clientNameKey is the context key for the name of the client, which is the scope of its idempotency keys.
type clientNameKey struct{}

// withClientName returns r with the name of its client in the context, if it has a valid secret. It checks no
// permission.
func (n *Node) withClientName(r *http.Request) *http.Request {
	if client, _ := n.guard.Authorize(r, auth.Write, ""); client != nil && len(r.Header["Authorization"]) > 0 {
		return r.WithContext(context.WithValue(r.Context(), clientNameKey{}, client.Name))
	}
	return r
}

// secretCookie is the cookie that carries the client's secret for an EventSource, which cannot set headers. It is
// accepted only for watch streams. Browsers also attach cookies to cross-site requests, but another site can neither
// modify data through a stream nor read it.
const secretCookie = "sequitur_secret"

// withSecretFromCookie returns r with the secret cookie copied to the Authorization header, unless that is already set.
func withSecretFromCookie(r *http.Request) *http.Request {
	if cookie, err := r.Cookie(secretCookie); err == nil && len(r.Header["Authorization"]) == 0 {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+cookie.Value)
	}
	return r
}

// handleOrDeny calls the route's handler if denied is nil, and writes a 401 or 403 response otherwise.
func (n *Node) handleOrDeny(w http.ResponseWriter, r *http.Request, params httprouter.Params, rt *route, denied *auth.Denial) {
	if denied != nil {
		n.writeDenial(w, r, denied)
		return
	}
	rt.handle(w, r, params)
}

func (n *Node) writeDenial(w http.ResponseWriter, r *http.Request, denied *auth.Denial) {
	why := deniedPermission
	if denied.Status == http.StatusUnauthorized {
		why = deniedSecret
		w.Header()["Www-Authenticate"] = []string{`Bearer realm="sequitur"`}
	}
	n.denied[why].Add(1)
	if len(denied.Allowed) == 0 || r.URL.Path != listingPath {
		writeError(w, r, denied.Status, denied.Reason)
		return
	}
	text := appendError(nil, r.Method, defaultErrorCode(denied.Status), denied.Reason)
	separator := `,"allowed-prefixes":[`
	for _, prefix := range denied.Allowed {
		text = appendKey(append(text, separator...), []byte(prefix))
		separator = ","
	}
	writeJSON(w, denied.Status, append(text, "]}"...))
}

// auditWriter records the status of a response for the audit log.
type auditWriter struct {
	http.ResponseWriter
	status    int
	completed bool // the handler did not abort the response
}

func (a *auditWriter) WriteHeader(status int) {
	a.status = status
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController reach the connection.
func (a *auditWriter) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// writeAuditEntry writes the client's name, the request and the response status to the audit log. Status 0 means that
// the response was aborted.
func (n *Node) writeAuditEntry(r *http.Request, client *auth.Client, prefix string, a *auditWriter) {
	if !a.completed {
		a.status = 0
	}
	n.guard.WriteAuditEntry(n.logger, n.Address(), &auth.AuditEntry{
		Client: client.Name, Method: r.Method, Path: truncateForLog(r.URL.Path), Prefix: truncateForLog(prefix), Status: a.status, Remote: r.RemoteAddr,
	})
}
