package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// A Denial is the HTTP status and message with which a request is rejected.
type Denial struct {
	Status  int
	Reason  string
	Allowed []string // if a read is outside the prefixes of a client with a secret, these prefixes
}

func unauthorized(reason string) *Denial {
	return &Denial{Status: http.StatusUnauthorized, Reason: reason}
}

// AllowsPlaintext reports whether clients may request path without TLS. Config.OpenPaths never need TLS, because
// monitoring systems may not have the certificates.
func (g *Guard) AllowsPlaintext(path string) bool {
	return g == nil || g.config.PlainToo || g.current.Load().server == nil || slices.Contains(g.config.OpenPaths, path)
}

// AuthenticatesClients reports whether the node has a clients file.
func (g *Guard) AuthenticatesClients() bool { return g != nil && g.current.Load().clients != nil }

// AllowsAnonymousClients reports whether the clients file gives permissions to clients without a secret.
func (g *Guard) AllowsAnonymousClients() bool {
	if g == nil {
		return false
	}
	clients := g.current.Load().clients
	return clients != nil && clients.anonymous != nil
}

// Authorize authenticates the client of a request and checks that it has the permission for the keys with the given
// prefix. The client is nil if the request needs no authentication.
func (g *Guard) Authorize(r *http.Request, permission Permission, prefix string) (*Client, *Denial) {
	if g == nil || permission == Public {
		return nil, nil
	}
	clients := g.current.Load().clients
	if clients == nil || slices.Contains(g.config.OpenPaths, r.URL.Path) {
		return nil, nil
	}
	var client *Client
	if sent := r.Header["Authorization"]; len(sent) > 0 {
		secret, ok := parseBearerSecret(sent[0])
		if !ok || len(sent) > 1 {
			return nil, unauthorized("Malformed Authorization header: send it once, in the form Bearer SECRET")
		}
		client = clients.Authenticate(secret)
		if client == nil {
			return nil, unauthorized("Unknown client secret")
		}
	}
	switch {
	case client != nil && client.HasPermission(permission, prefix):
		return client, nil
	case clients.anonymous != nil && permission != ListNodes && clients.anonymous.HasPermission(permission, prefix):
		return cmp.Or(client, clients.anonymous), nil
	case client == nil:
		return nil, unauthorized("Authentication required: send the header Authorization: Bearer SECRET")
	case client.HasPermissionForSomeKeys(permission):
		denial := &Denial{
			Status: http.StatusForbidden,
			Reason: fmt.Sprintf("%s has no permission to %s these keys: they are outside its allowed prefixes", client.Name, permission),
		}
		if permission == Read {
			denial.Allowed = client.readablePrefixes()
		}
		return client, denial
	default:
		return client, &Denial{Status: http.StatusForbidden, Reason: fmt.Sprintf("%s has no permission to %s", client.Name, permission)}
	}
}

// AuthorizeForSomeKeys denies a request unless its client has the permission for at least some keys. It lets the caller
// reject a request before reading a body that names the keys.
func (g *Guard) AuthorizeForSomeKeys(r *http.Request, permission Permission) *Denial {
	client, denied := g.Authorize(r, permission, "")
	if denied == nil || client != nil && client.HasPermissionForSomeKeys(permission) {
		return nil
	}
	known := client != nil || len(r.Header["Authorization"]) == 0
	if all := g.current.Load().clients.anonymous; known && all != nil && all.HasPermissionForSomeKeys(permission) {
		return nil
	}
	return denied
}

// ContextWhileAuthorized returns a context, derived from the request's, that is canceled when a reload of the clients
// file takes the permission for any of the prefixes away from the client. It is meant for long-running responses. The
// caller must cancel it.
func (g *Guard) ContextWhileAuthorized(r *http.Request, permission Permission, prefixes ...string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(r.Context())
	if g == nil || g.config.ClientsFile == "" {
		return ctx, cancel
	}
	go func() {
		defer cancel()
		for {
			replaced := g.current.Load().replaced
			for _, prefix := range prefixes {
				if _, denied := g.Authorize(r, permission, prefix); denied != nil {
					return
				}
			}
			select {
			case <-replaced:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// Credential returns a hash of the client secret in a request's header, or zero if it has none. It does not check the
// secret, so it is the same at every node. It differs from the hash in the clients file.
func Credential(header http.Header) uint64 {
	secret, ok := parseBearerSecret(header.Get("Authorization"))
	if !ok {
		return 0
	}
	sum := sha256.Sum256([]byte("sequitur credential " + secret))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// parseBearerSecret returns the secret of an Authorization header.
func parseBearerSecret(header string) (secret string, ok bool) {
	const scheme = "Bearer "
	if len(header) <= len(scheme) || !strings.EqualFold(header[:len(scheme)], scheme) {
		return "", false
	}
	return strings.TrimSpace(header[len(scheme):]), true
}

// Writers returns the sorted names of the clients that may write some keys. It is empty without a clients file.
func (g *Guard) Writers() []string {
	if g == nil {
		return nil
	}
	if clients := g.current.Load().clients; clients != nil {
		return clients.writers
	}
	return nil
}
