package client

import (
	"slices"
	"strings"
	"sync"
)

// clusterPrefix is how the tokens of a store begin. A session that passes through several services may have seen several stores, and each of
// them refuses the tokens of others.
type clusterPrefix struct {
	mu   sync.Mutex
	text string // "" as long as the store has given no token
}

// clusterPrefixLen is how many characters tell stores apart: those of the version and the id of the store.
const clusterPrefixLen = 12

func (b *clusterPrefix) learn(token string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = token[:min(clusterPrefixLen, len(token))]
}

// forget tells whether there was one.
func (b *clusterPrefix) forget() (known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	known, b.text = b.text != "", ""
	return known
}

// filter returns the tokens that the store may know.
func (b *clusterPrefix) filter(tokens []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, b.text) })
}
