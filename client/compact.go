package client

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Pruning keeps the session of a small cluster far below these limits. In a large cluster both the number and the size of the remaining
// tokens grow, and a node has to merge them, because only nodes can compute a MAC.
const (
	maxHeader = 4096 // bytes of tokens in a request header: half of nginx's default limit for a line
	maxIdle   = 1024 // bytes of tokens in a session with no call in flight: they fit a response header or cookies

	compactTimeout = 2 * time.Second
	// mergeSuffix turns a key or prefix into a key that needs the same permission and does not exist. A read of that key returns the
	// union of the request's tokens and adds no dependency.
	mergeSuffix = ".sequitur-merge"
)

// mergeRequest returns a read that only merges tokens. It needs permission to read scope, which is a key or a prefix.
func mergeRequest(scope string) *request { return keyRequest(http.MethodGet, scope+mergeSuffix) }

// fold shortens a list of tokens to limit bytes, or to one token, by sending the read r to n with one batch of tokens at a time.
// The result covers all of tokens. If a read fails, fold returns its outcome instead.
func (s *Store) fold(ctx context.Context, n *node, r *request, tokens []string, limit int) ([]string, *outcome) {
	tokens = slices.Clip(tokens) // the caller keeps its slice
	for exceeds(tokens, limit) {
		batch := max(2, countFitting(tokens, maxHeader))
		o := s.exchange(ctx, n, r, r.path, tokens[:batch])
		if o.err == nil && o.response.Token == "" {
			o.err = &Error{Code: Unavailable, Key: r.key, Node: n.base, Reason: "the response has no causal-metadata"}
		}
		if o.err != nil {
			if o.response != nil {
				o.response.Token = "" // it covers only this batch
			}
			return nil, &o
		}
		tokens = append(tokens[batch:], o.response.Token)
	}
	return tokens, nil
}

// compact asks a node to merge the session's tokens if they exceed limit. On failure the session is unchanged.
func (s *Store) compact(ctx context.Context, sess *session, scope string, limit int) {
	tokens := s.prefix.filter(sess.seen())
	if !exceeds(tokens, limit) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, compactTimeout)
	defer cancel()
	r := mergeRequest(scope)
	if merged, failed := s.fold(ctx, s.nodes.order(r.slot)[0], r, tokens, limit); failed == nil {
		sess.replace(tokens, merged...)
	}
}

// withTokens returns a copy of the write r that carries tokens in its body. Unlike fold, this needs no permission to read.
func (r *request) withTokens(tokens []string) *request {
	c := *r
	c.body = []byte(`{"causal-metadata":"` + strings.Join(tokens, ",") + `"}`)
	if len(r.body) > 0 {
		c.body = slices.Concat(c.body[:len(c.body)-1], []byte(","), r.body[1:])
	}
	return &c
}
