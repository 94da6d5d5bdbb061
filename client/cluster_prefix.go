package client

import (
	"slices"
	"strings"
	"sync"
)

// clusterTokenPrefix holds the prefix that all causal tokens issued by one cluster share. A session that passes through
// several services may hold tokens of several clusters, and each cluster rejects the tokens of the others.
type clusterTokenPrefix struct {
	mu   sync.Mutex
	text string // "" until the cluster has returned a token
}

// clusterPrefixLen is the number of leading characters that encode a token's format version and cluster id.
const clusterPrefixLen = 12

// clusterPrefixOfToken returns the leading characters of token, which identify the cluster that issued it.
func clusterPrefixOfToken(token string) string { return token[:min(clusterPrefixLen, len(token))] }

// tokensFromSameClusterAsFirst returns the tokens that come from the same cluster as tokens[0].
func tokensFromSameClusterAsFirst(tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return clusterPrefixOfToken(token) != clusterPrefixOfToken(tokens[0]) })
}

// setFromToken stores the cluster's prefix, taking it from a causal token that the cluster has returned.
func (b *clusterTokenPrefix) setFromToken(token string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = clusterPrefixOfToken(token)
}

// clearIfMatches forgets the stored cluster prefix if token starts with it, and reports whether it did.
func (b *clusterTokenPrefix) clearIfMatches(token string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.text != clusterPrefixOfToken(token) {
		return false
	}
	b.text = ""
	return true
}

// filterTokens returns the causal tokens that start with the cluster's prefix, or all of them if the prefix is not
// known yet. It modifies its argument.
func (b *clusterTokenPrefix) filterTokens(tokens []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, b.text) })
}
