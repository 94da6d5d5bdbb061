package invariants

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.ExpiryRules, workloadRule{
	name: "key.expires_on_time", spec: 19, scenario: "expiring", at: harness.AtReply, needsHonestDisk: true,
	description: "A key exists until at least one clock has reached its expiry time. One fast clock alone ends it at most " +
		"a second early.",
	only: func(s *Scenario) bool { return s.ExpiryTolerance == 0 },
	check: func(r *run, o *harness.Observation) error {
		w := r.Known.LookupWrite(o.Response.Dot)
		if w == nil || harness.EquivalentReadStatus(o.Response.Status, o.Response.Value) != wire.StatusNotFound {
			return nil
		}
		if early := w.Expires().Millis() - r.Known.Clock; early > 0 {
			return fmt.Errorf("%s reported %s as expired %d ms before any clock reached its expiry time", r.Names[o.Server.Index], w.Order.Dot, early)
		}
		if early := w.Expires().Millis() - r.RightTime(); early > time.Second.Milliseconds() && r.AreFastClocksOutvoted() {
			return fmt.Errorf("%s reported %s as expired %d ms early, although only one clock has been fast",
				r.Names[o.Server.Index], w.Order.Dot, early)
		}
		return nil
	},
})

// recordsExpiry reports whether the token of a response shows that the write w has expired.
func recordsExpiry(token *causal.Context, w *harness.Write) bool {
	return w.Expires() <= min(token.Clock, token.ReachedTime())
}

var _ = define(harness.ExpiryRules, workloadRule{
	name:            "key.stays_expired",
	spec:            19,
	scenario:        "expiring",
	at:              harness.AtClientResponse,
	severity:        harness.SeverityNonFatal,
	needsHonestDisk: true,
	description:     "A client whose token has passed a key's expiry time never reads that value again.",
	check: func(r *run, o *harness.Observation) error {
		w := r.Known.LookupWrite(o.Response.Dot)
		if w == nil || harness.EquivalentReadStatus(o.Response.Status, o.Response.Value) != wire.StatusFound {
			return nil
		}
		if at := w.Expires(); at == 0 || at > r.opStates[o.Number].Need.ReachedTime() {
			return nil
		}
		return fmt.Errorf("a read of %s returned %s, although its token has passed the expiry time of that value", w.Key, w.Order.Dot)
	},
})

var _ = define(harness.ExpiryRules, workloadRule{
	name: "key.says_when_it_expires", spec: 19, scenario: "expiring", at: harness.AtClientResponse, needsHonestDisk: true,
	description: "A response about a value reports that value's expiry time, regardless of the key's earlier values.",
	check: func(r *run, o *harness.Observation) error {
		w, status := r.Known.LookupWrite(o.Response.Dot), o.Response.Status
		if w == nil || status != wire.StatusFound && status != wire.StatusCreated && status != wire.StatusReplaced {
			return nil
		}
		if w.Order.Clock == 0 { // the write was overwritten in the step that made it, and its response was delayed
			w.Order.Clock = o.Response.Clock
		}
		if want := w.Expires(); o.Response.Expires != want {
			return fmt.Errorf("the response to %s reports that %s expires at %s, but it expires at %s", r.plan[o.Number].name(), w.Key, o.Response.Expires, want)
		}
		return nil
	},
})

// unreliableTimestamps records the writes whose timestamps may be wrong, because their node had a wrong clock that no
// member could correct. A hybrid clock never goes back, so later writes inherit such a timestamp until real time
// reaches it.
type unreliableTimestamps struct {
	writes map[causal.Dot]bool
	until  int64 // the highest wrong timestamp, in milliseconds
}

var _ = define(harness.ExpiryRules, workloadRule{
	name: "key.lives_its_time", spec: 17, scenario: "clocks", at: harness.AtReply, needsHonestDisk: true,
	description: "With one wrong clock, a key still expires within 10 s of the end of its time to live. Writes of a " +
		"node that could not detect its wrong clock are not checked.",
	only: func(s *Scenario) bool { return s.ExpiryTolerance > 0 },
	updates: stateUpdatesOf{harness.AtNewWrite | harness.AtImport: func(r *run, o *harness.Observation) {
		m, in := harness.RunState[unreliableTimestamps](r.Run), &o.Server.Input
		now := r.RightTime()
		wrong := max(in.Wall-now, now-in.Wall) > time.Second.Milliseconds() && o.Server.HearsFromNoPeer() &&
			r.ExemptAt(harness.ClockShiftsExpiry, r.World.Now(), netsim.Nodes(o.Server.ID()))
		if wrong {
			m.until = max(m.until, o.NewWrite.Order.Clock.Millis())
		}
		harness.SetMapEntry(&m.writes, o.Accepted.Dot, wrong || now < m.until || o.Hook == harness.AtImport) // an import keeps its old timestamp
	}},
	check: func(r *run, o *harness.Observation) error {
		w := r.Known.LookupWrite(o.Response.Dot)
		if w == nil || harness.RunState[unreliableTimestamps](r.Run).writes[o.Response.Dot] || w.TTL == 0 {
			return nil
		}
		lived, life := r.World.Now()-w.Made, netsim.Time(w.TTL)*netsim.Second
		switch {
		case o.Response.Status == wire.StatusNotFound && lived < life-r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s reported %s as expired, but it was written with a TTL of %s only %s ago", r.Names[o.Server.Index], w.Key, harness.FormatSeconds(life), harness.FormatSeconds(lived))
		case o.Response.Status == wire.StatusFound && lived > life+r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s returned %s, although it was written with a TTL of %s as long as %s ago", r.Names[o.Server.Index], w.Key, harness.FormatSeconds(life), harness.FormatSeconds(lived))
		}
		return nil
	},
})
