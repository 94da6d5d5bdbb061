package client

import (
	"slices"
	"strings"
	"sync"
)

// clusterPrefix holds the prefix that all tokens of a cluster share. A session that passes through several services
// may hold tokens of several clusters, and each cluster rejects the tokens of the others.
type clusterPrefix struct {
	mu   sync.Mutex
	text string // "" until the cluster has returned a token
}

// clusterPrefixLen is the number of leading characters that encode a token's format version and cluster id.
const clusterPrefixLen = 12

func (b *clusterPrefix) learn(token string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = token[:min(clusterPrefixLen, len(token))]
}

// forget clears the prefix and reports whether it was known.
func (b *clusterPrefix) forget() (known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	known, b.text = b.text != "", ""
	return known
}

// filter returns the tokens that may belong to the cluster. It modifies its argument.
func (b *clusterPrefix) filter(tokens []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, b.text) })
}
