package mixed

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

func TestKeysWithoutTime(t *testing.T) {
	var slots shard.Set
	slots.Add(shard.SlotOf("own"))
	r := &run{timeUnknown: []leaderStep{{at: 2 * second, slots: &slots}}}
	keys := []string{"other", "own"}
	changes := []oracle.Change{{Key: "other"}, {Key: "own"}}
	for _, test := range []struct {
		name string
		call oracle.Call
		want []string
	}{
		{"read", oracle.Call{Keys: keys, Returned: 3 * time.Second}, []string{"own"}},
		{"write", oracle.Call{Changes: changes, Returned: 3 * time.Second}, []string{"own"}},
		{"before the step", oracle.Call{Keys: keys, Returned: time.Second}, nil},
		{"after the step", oracle.Call{Keys: keys, Invoked: 3 * time.Second, Returned: 4 * time.Second}, nil},
	} {
		if got := r.keysWithoutTime(&test.call); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
