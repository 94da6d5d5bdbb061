package client

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Limits on the total size of a session's causal tokens. In a small cluster, removing redundant tokens keeps a session
// far below them. In a large cluster both the number and the size of the remaining tokens grow. The client then asks a
// node to merge them into one, because only nodes can sign a token.
const (
	maxHeaderTokenBytes = 4096 // in a request header: half of nginx's default limit for a line
	maxIdleTokenBytes   = 1024 // in a session with no call in flight, so that they fit a response header or cookies

	compactTimeout = 2 * time.Second
	// mergeKeySuffix is appended to a key or prefix to form a key that does not exist, but that the client has
	// permission to read. A read of that key returns one token that merges the request's tokens, and adds no causal
	// dependency.
	mergeKeySuffix = ".sequitur-merge"
)

// tokenMergeRequest returns a read request whose only purpose is to have a node merge several causal tokens into one.
// The client needs permission to read scope, which is a key or a prefix.
func tokenMergeRequest(scope string) *request {
	return newSingleKeyRequest(http.MethodGet, scope+mergeKeySuffix)
}

// mergeTokensAtNode shortens a list of tokens to limit bytes, or to one token. It repeatedly sends the read r to the
// node n with a batch of the tokens, and replaces the batch with the token of the response. The result includes the
// causal dependencies of all the original tokens. If a read fails, its outcome is returned instead.
func (s *Store) mergeTokensAtNode(ctx context.Context, n *node, r *request, tokens []string, limit int) ([]string, *attemptOutcome) {
	tokens = slices.Clip(tokens) // the caller keeps its slice
	for tokensNeedMerging(tokens, limit) {
		batch := max(2, countTokensWithinByteLimit(tokens, maxHeaderTokenBytes))
		o := s.roundTrip(ctx, n, r, r.path, tokens[:batch])
		if o.err == nil && o.response.Token == "" {
			o.err = &Error{Code: Unavailable, Key: r.key, Node: n.baseURL, Reason: "the response has no causal-metadata"}
		}
		if o.err != nil {
			if o.response != nil {
				o.response.Token = "" // this token merges only one batch, so it must not replace the session's tokens
			}
			return nil, &o
		}
		tokens = append(tokens[batch:], o.response.Token)
	}
	return tokens, nil
}

// compactSession asks a node to merge the session's tokens if they exceed limit. On failure the session is unchanged.
func (s *Store) compactSession(ctx context.Context, sess *session, scope string, limit int) {
	tokens := s.prefix.filterTokens(sess.currentTokens())
	if !tokensNeedMerging(tokens, limit) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, compactTimeout)
	defer cancel()
	r := tokenMergeRequest(scope)
	nearest := (&route{store: s, slot: r.slot}).peek()
	if merged, failed := s.mergeTokensAtNode(ctx, nearest, r, tokens, limit); failed == nil {
		sess.replaceTokens(tokens, merged...)
	}
}

// withTokensInBody returns a copy of the write r that carries tokens in its body, for tokens that do not fit into a
// header. Unlike mergeTokensAtNode, this needs no permission to read.
func (r *request) withTokensInBody(tokens []string) *request {
	c := *r
	c.body = []byte(`{"causal-metadata":"` + strings.Join(tokens, ",") + `"}`)
	if len(r.body) > 0 {
		c.body = slices.Concat(c.body[:len(c.body)-1], []byte(","), r.body[1:])
	}
	return &c
}
