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

func prefixOf(token string) string { return token[:min(clusterPrefixLen, len(token))] }

// firstCluster returns the tokens that come from the same cluster as the first one.
func firstCluster(tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return prefixOf(token) != prefixOf(tokens[0]) })
}

func (b *clusterPrefix) learn(token string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = prefixOf(token)
}

// forget clears the prefix if token has it, and reports whether it was cleared.
func (b *clusterPrefix) forget(token string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.text != prefixOf(token) {
		return false
	}
	b.text = ""
	return true
}

// filter returns the tokens that may belong to the cluster. It modifies its argument.
func (b *clusterPrefix) filter(tokens []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, b.text) })
}
