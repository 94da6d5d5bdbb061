package mixed

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

func TestClockLeapExemptsOnlyAffectedRetries(t *testing.T) {
	var own, other shard.Set
	own.Add(shard.SlotOf("a"))
	other.Add(shard.SlotOf("b"))
	changes := []oracle.Change{{Key: "a"}}
	for name, test := range map[string]struct {
		leap     clockLeap
		replayed bool
		want     bool
	}{
		"before the first attempt": {leap: clockLeap{5, own}},
		"during the first attempt": {leap: clockLeap{15, own}, want: true},
		"during the retry":         {leap: clockLeap{35, own}, want: true},
		"after the retry":          {leap: clockLeap{45, own}},
		"in another shard":         {leap: clockLeap{15, other}},
		"with a surviving record":  {leap: clockLeap{15, own}, replayed: true},
	} {
		r := run{leaps: clockLeaps{arrivals: []clockLeap{test.leap}}}
		r.log.Calls = []oracle.Call{
			{ID: "id", Changes: changes, Invoked: 10, Returned: 20, Status: oracle.OK},
			{ID: "id", Changes: changes, Invoked: 30, Returned: 40, Status: oracle.OK, Replayed: test.replayed},
		}
		if r.mayHaveOutlivedRecord(&r.log.Calls[0]) {
			t.Errorf("a leap %s exempts the first attempt", name)
		}
		if got := r.mayHaveOutlivedRecord(&r.log.Calls[1]); got != test.want {
			t.Errorf("a leap %s exempts the retry: %t, want %t", name, got, test.want)
		}
	}
}
