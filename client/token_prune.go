package client

import (
	"encoding/base64"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// splitTokens parses a comma-separated list of causal tokens. It skips text that cannot be a token.
func splitTokens(text string) []string {
	tokens := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	return slices.DeleteFunc(tokens, func(token string) bool {
		return len(token) <= clusterPrefixLen || strings.ContainsFunc(token, func(r rune) bool {
			return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
		})
	})
}

// tokenComponent is one of the numbers in a causal token: its configuration epoch, its clock, or the sequence number of
// one replica. Nodes merge tokens by taking the maximum of each component.
type tokenComponent struct {
	id    int64 // a replica id, or one of the constants below
	value uint64
}

const (
	epochComponentID   = -1
	clockComponentID   = -2
	reachedComponentID = -3
)

// decodeToken returns the components of a token in format 1 (SPEC §6), and nil for any other text. It cannot verify the
// MAC.
func decodeToken(token string) []tokenComponent {
	const header, mac = 9, 8 // bytes
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(raw) < header+mac || raw[0] != 1 {
		return nil
	}
	r := codec.NewReader(raw[header : len(raw)-mac])
	c := causal.ReadContext(&r, nil)
	if r.Close() != nil {
		return nil
	}
	components := make([]tokenComponent, 0, 2+len(c.Vector))
	components = append(components, tokenComponent{epochComponentID, c.Epoch}, tokenComponent{clockComponentID, uint64(c.Clock)})
	for _, dot := range c.Vector {
		components = append(components, tokenComponent{int64(dot.Replica), dot.Seq})
	}
	if c.Reached != 0 {
		components = append(components, tokenComponent{reachedComponentID, uint64(c.Reached)})
	}
	return components
}

// pruneRedundantTokens removes duplicate tokens, and every token that adds no dependency to the other tokens of its
// cluster. Each remaining token is the only one with the maximum of some component, so at most one token per replica
// remains, plus three for the epoch and the times. Tokens that cannot be decoded always remain. The function modifies its
// argument, and takes time linear in its size.
func pruneRedundantTokens(tokens []string) []string {
	if len(tokens) < 2 {
		return tokens
	}
	type key struct {
		cluster string
		id      int64
	}
	type maximum struct {
		value   uint64
		holders int
	}
	maxima, decoded := map[key]maximum{}, make(map[string][]tokenComponent, len(tokens))
	distinct := tokens[:0]
	for _, token := range tokens {
		if _, duplicate := decoded[token]; duplicate {
			continue
		}
		distinct, decoded[token] = append(distinct, token), decodeToken(token)
		for _, c := range decoded[token] {
			k := key{token[:clusterPrefixLen], c.id}
			if m := maxima[k]; c.value > m.value {
				maxima[k] = maximum{c.value, 1}
			} else if c.value == m.value {
				maxima[k] = maximum{c.value, m.holders + 1}
			}
		}
	}
	kept := distinct[:0]
	for _, token := range distinct {
		components := decoded[token]
		if components == nil || slices.ContainsFunc(components, func(c tokenComponent) bool { return maxima[key{token[:clusterPrefixLen], c.id}] == maximum{c.value, 1} }) {
			kept = append(kept, token)
			continue
		}
		for _, c := range components {
			k := key{token[:clusterPrefixLen], c.id}
			if m := maxima[k]; c.value == m.value {
				maxima[k] = maximum{m.value, m.holders - 1}
			}
		}
	}
	return kept
}

// countTokensWithinByteLimit returns how many of the first tokens fit into a comma-separated list of at most limit
// bytes.
func countTokensWithinByteLimit(tokens []string, limit int) int {
	for i, token := range tokens {
		if limit -= len(token); limit < 0 {
			return i
		}
		limit-- // the comma
	}
	return len(tokens)
}

// tokensNeedMerging reports whether a list of tokens is longer than limit, and merging could shorten it.
func tokensNeedMerging(tokens []string, limit int) bool {
	return len(tokens) > 1 && countTokensWithinByteLimit(tokens, limit) < len(tokens)
}
