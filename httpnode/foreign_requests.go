package httpnode

import (
	"fmt"
	"mime"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// A page of another site can make a browser send two kinds of requests to a node. It can submit a form. And it can make
// its own host name resolve to the node's address (DNS rebinding), after which the browser lets it send any request and
// read the response. Only the Host header reveals the second kind.

// anyHost is the entry of Config.AllowedHosts that allows all hosts.
const anyHost = "*"

// rejectForeignRequests is middleware that rejects requests for hosts that are not allowed, and cross-site forms.
func rejectForeignRequests(hosts hostList, next http.Handler) http.Handler {
	origins := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var reason string
		switch {
		case !hosts.allows(r.Host):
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

// needsPreflight reports whether a browser sends a preflight request before it sends the POST r to another site, as it
// does for every PUT and DELETE. The node never allows such a write, but a proxy may.
func needsPreflight(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(strings.Join(r.Header["Content-Type"], ","))
	return kind == jsonType[0]
}

// hostList holds the allowed host names, in the form that hostName returns. Nil allows all hosts.
type hostList []string

func newHostList(c *Config) hostList {
	if len(c.AllowedHosts) == 0 || slices.Contains(c.AllowedHosts, anyHost) {
		return nil
	}
	names := hostList{hostName(c.Machine.Address), hostName(c.ListenAddress)}
	for _, host := range c.AllowedHosts {
		names = append(names, hostName(host))
	}
	return names
}

// allows reports whether the node serves a request with the given Host header. No other site can own an IP address or a
// loopback name, and only programs other than browsers omit the header.
func (l hostList) allows(host string) bool {
	if l == nil || host == "" {
		return true
	}
	name := hostName(host)
	return slices.Contains(l, name) || loopbackIPForName(name) != "" || isIPAddress(name)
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
