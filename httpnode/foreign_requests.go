package httpnode

import (
	"fmt"
	"mime"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// A page of another site can make a browser send two kinds of requests to a node. It can submit a form. And it can make
// its own host name resolve to the node's address (DNS rebinding), after which the browser lets it send any request and
// read the response. Only the Host header reveals the second kind.

// anyHost is the entry of Config.AllowedHosts that allows all hosts.
const anyHost = "*"

// rejectForeignRequests is middleware that rejects requests from networks that are not served, requests for hosts that
// are not allowed, and cross-site forms. It must run after the authentication of peers.
func (n *Node) rejectForeignRequests(next http.Handler) http.Handler {
	origins := http.NewCrossOriginProtection()
	hosts := listedHosts(&n.config)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isOpen := n.needsNoCredentials(r)
		isAnonymous := n.guard.AllowsAnonymousClients() && len(r.Header["Authorization"]) == 0
		checksHost := r.TLS == nil && (isOpen || isAnonymous || len(n.config.AllowedHosts) > 0) // TLS already prevents DNS rebinding
		var reason string
		switch {
		case isOpen && !n.isFromServedNetwork(r) && !slices.Contains(n.config.Doors.OpenPaths, r.URL.Path):
			reason = fmt.Sprintf("The address %s is not allowed. %s", hostName(r.RemoteAddr), openToAdvice)
			w.Header().Set("Connection", "close")
		case checksHost && !n.allowsHost(hosts, r.Host):
			reason = fmt.Sprintf("The host %.100q is not allowed; add it to the node's --host-allowlist (HOST_ALLOWLIST)", hostName(r.Host))
		case r.Method == http.MethodPost && origins.Check(r) != nil && !needsPreflight(r):
			reason = "A cross-site POST requires Content-Type: application/json. Nothing was written"
			if isBytesRequest(r) {
				reason = "A cross-site upload requires PUT. Nothing was written"
			}
		default:
			next.ServeHTTP(w, r)
			return
		}
		if r.URL.Path == peers.Path {
			w.Header().Set("Connection", "close") // the body may be endless
		}
		writeError(w, r, http.StatusForbidden, reason)
	})
}

// needsNoCredentials reports whether r would be served without authentication.
func (n *Node) needsNoCredentials(r *http.Request) bool {
	if r.URL.Path == peers.Path {
		return !auth.IsAuthenticatedPeer(r.TLS)
	}
	return !n.guard.AuthenticatesClients()
}

// isFromServedNetwork reports whether the sender of r may use the node without credentials. It checks each connection
// only once.
func (n *Node) isFromServedNetwork(r *http.Request) bool {
	conn := connOf(r)
	if conn != nil && conn.isServed.Load() {
		return true
	}
	ip, err := netip.ParseAddr(hostName(r.RemoteAddr))
	isServed := err != nil || n.networks.contains(ip) // a pipe or a Unix socket has no IP address
	if conn != nil {
		conn.isServed.Store(isServed)
	}
	return isServed
}

// needsPreflight reports whether a browser sends a preflight request before it sends the POST r to another site, as it
// does for every PUT and DELETE. The node never allows such a write, but a proxy may.
func needsPreflight(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(strings.Join(r.Header["Content-Type"], ","))
	return kind == jsonType[0]
}

// listedHosts returns the host names in the node's settings, in the form that hostName returns.
func listedHosts(c *Config) (names []string) {
	for _, host := range slices.Concat([]string{c.Machine.Address, c.ListenAddress}, c.Machine.View, c.AllowedHosts) {
		names = append(names, hostName(host))
	}
	return names
}

// allowsHost reports whether the node serves a request with the given Host header.
func (n *Node) allowsHost(listed []string, host string) bool {
	name := hostName(host)
	if slices.Contains(listed, name) || isPrivateHost(name) || slices.Contains(listed, anyHost) {
		return true
	}
	c := n.engine.currentConfiguration()
	return c != nil && slices.ContainsFunc(c.Members, func(m view.Member) bool { return hostName(m.Address) == name })
}

// isPrivateHost reports whether name is of a kind that no other site can own in the public DNS. That includes the empty
// name, which no browser sends.
func isPrivateHost(name string) bool {
	return !strings.Contains(name, ".") || isIPAddress(name) || loopbackIPForName(name) != "" ||
		strings.HasSuffix(name, ".internal") || strings.HasSuffix(name, ".svc") || strings.HasSuffix(name, ".cluster.local")
}

// hostName returns host in lower case, without a port, brackets or a final dot.
func hostName(host string) string {
	u := url.URL{Host: host}
	return strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
}

func isIPAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

// checkAllowedHosts returns an error if an entry of Config.AllowedHosts is malformed.
func checkAllowedHosts(hosts []string) error {
	for _, host := range hosts {
		isHost := CheckAddress(host) == nil || CheckAddress(host+":80") == nil || isIPAddress(host)
		if host != anyHost && (!isHost || strings.HasPrefix(host, ".")) {
			return fmt.Errorf("httpnode: an allowed host must be a whole name such as kv.example.com, or * for all hosts; got %.300q", host)
		}
	}
	return nil
}
