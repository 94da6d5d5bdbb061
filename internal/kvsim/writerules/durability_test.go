package writerules

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// TestShortMemoryAllowsOnlyKnownValues checks the exemption for renewals, touches and removals from a set.
func TestShortMemoryAllowsOnlyKnownValues(t *testing.T) {
	rule := rules[slices.IndexFunc(rules, func(r *harness.Rule) bool { return r.Name == "memory.short_makes_no_values" })]
	for _, c := range []struct {
		name    string
		before  []string
		value   string
		ttl     uint32
		allowed bool
	}{
		{"renewal", []string{`"a"`}, `"a"`, 5, true},
		{"touch of a merged counter", []string{`1`, `2`}, `3`, 5, true},
		{"removal from a merged set", []string{`["a","b"]`, `["c"]`}, `["a","c"]`, 0, true},
		{"removal of the last element", []string{`["a"]`}, `[]`, 0, true},
		{"the same value without a time to live", []string{`"a"`}, `"a"`, 0, false},
		{"new lease", nil, `{"holder":"a"}`, 5, false},
		{"new value with a time to live", []string{`"a"`}, `"b"`, 5, false},
		{"new counter with a time to live", nil, `1`, 5, false},
		{"insertion", []string{`["a"]`}, `["a","b"]`, 0, false},
		{"insertion with a time to live", []string{`["a"]`}, `["a","b"]`, 5, false},
	} {
		r := &harness.Run{Case: harness.Case{Names: []string{"n1"}}}
		write := func(value string, memory core.MemoryPressure) error {
			return rule.Check(r, &harness.Observation{
				Server:   &harness.Server{Input: core.Input{Memory: memory}},
				NewWrite: &harness.Write{Key: "k", Value: value, TTL: c.ttl},
				Accepted: &core.AcceptedWrite{Made: &store.Version{Key: "k", Value: []byte(value), TTL: c.ttl}},
			})
		}
		for _, value := range c.before {
			if err := write(value, core.MemoryFree); err != nil {
				t.Fatal(err)
			}
		}
		if err := write(c.value, core.MemoryShort); (err == nil) != c.allowed {
			t.Errorf("%s: got the error %v, want allowed=%t", c.name, err, c.allowed)
		}
	}
}
