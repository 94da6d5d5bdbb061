package client

import (
	"slices"
	"strings"
	"sync"
)

// clusterPrefix holds the prefix that all causal tokens issued by one cluster share. A session that passes through
// several services may hold tokens of several clusters, and each cluster rejects the tokens of the others.
type clusterPrefix struct {
	mu   sync.Mutex
	text string // "" until the cluster has returned a token
}

// clusterPrefixLen is the number of leading characters that encode a token's format version and cluster id.
const clusterPrefixLen = 12

// clusterPrefixOf returns the leading characters of token, which identify the cluster that issued it.
func clusterPrefixOf(token string) string { return token[:min(clusterPrefixLen, len(token))] }

// tokensOfFirstCluster returns the tokens that come from the same cluster as the first one.
func tokensOfFirstCluster(tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return clusterPrefixOf(token) != clusterPrefixOf(tokens[0]) })
}

// setFromToken stores the cluster's prefix, taking it from a causal token that the cluster has returned.
func (b *clusterPrefix) setFromToken(token string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = clusterPrefixOf(token)
}

// clearIfMatches forgets the stored cluster prefix if token starts with it, and reports whether it did.
func (b *clusterPrefix) clearIfMatches(token string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.text != clusterPrefixOf(token) {
		return false
	}
	b.text = ""
	return true
}

// filterTokens returns the causal tokens that start with the cluster's prefix, or all of them if the prefix is not
// known yet. It modifies its argument.
func (b *clusterPrefix) filterTokens(tokens []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, b.text) })
}
