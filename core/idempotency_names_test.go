package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// increment returns a write of the client with the secret 1, as a node sees it that knows the client under a name.
func increment(keys []string, id, name string) wire.Write {
	return wire.Write{ID: id, Client: name, Credential: 1, Changes: changeEach(keys, wire.Change{Action: wire.Add, Amount: 1})}
}

// A node without authentication knows no name, and the clients files of two nodes can differ.
func TestRetryUnderAnotherName(t *testing.T) {
	names := []string{"", "ada", "renamed"}
	forEachShape(t, nil, func(c *cluster, keys []string) {
		for i, first := range names {
			id := fmt.Sprint("write ", i)
			c.wantReplayed(increment(keys, id, first), false)
			for _, second := range names {
				c.wantReplayed(increment(keys, id, second), true)
				changed := increment(keys, id, second)
				changed.Changes[0].Amount = 2
				if status, _ := c.write(changed); status != wire.StatusReused {
					c.t.Errorf("other changes under the names %q and %q: got %v, want %v", first, second, status, wire.StatusReused)
				}
			}
			other := increment(keys, id, "bo")
			other.Credential = 2
			c.wantReplayed(other, false)
		}
	})
}

// A name outlives every record that contains it, is written once in each window, and expires in the end.
func TestNamesLastAsLongAsRecords(t *testing.T) {
	const window = 20 * time.Second
	c := newCluster(t, 3, 1, func(config *core.Config) { config.RepeatWindow = window })
	c.advance(3 * time.Second)
	keys, namesKey := []string{"n"}, (&inner.Sender{Credential: 1, Name: "ada", Home: "n"}).NamesKey()
	versions := make(map[uint64]bool)
	const writes, age = 25, 8 // each takes 2 s
	for i := range writes {
		c.wantReplayed(increment(keys, fmt.Sprint(i), "ada"), false)
		c.wantReplayed(increment(keys, fmt.Sprint(max(0, i-age)), ""), true)
		versions[c.nodes["n1"].machine.Lookup(namesKey).Dot.Seq] = true
	}
	if len(versions) != 3 {
		t.Errorf("the name was written %d times in two and a half windows, want 3", len(versions))
	}
	c.advance(2*window + 5*time.Second)
	if v := c.nodes["n1"].machine.Lookup(namesKey); v != nil && !v.Deleted {
		t.Errorf("the names have not expired: %+v", v)
	}
}
