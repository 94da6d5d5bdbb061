package kvsim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Expiring has clients that write many keys for a few seconds only, on nodes whose clocks differ.
func Expiring() Scenario {
	s := collecting(changing(), "expiring")
	s.Workload.Puts = netsim.Ratio{Num: 45, Den: 100}
	s.Workload.Expiring = netsim.Ratio{Num: 3, Den: 5}
	s.Promises = append([]string{string(core.ProbeExpired)}, s.Promises...)
	return s
}

// ttlOf draws for how many seconds a value is written; 0: for good.
func (w *Workload) ttlOf(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("time to live", uint64(client), uint64(number))
	if !draw.Chance(w.Expiring) {
		return 0
	}
	if w.Lasting.Num > 0 && draw.Chance(w.Lasting) {
		return uint32(1000 + draw.Below(6000))
	}
	return uint32(1 + draw.Below(1+draw.Below(15))) // most for a short time
}

// ttlPrefix begins the word of a capsule that says for how many seconds a value is written: for=5s.
const ttlPrefix = "for="

func ttlInWords(ttl uint32) string {
	if ttl == 0 {
		return ""
	}
	return fmt.Sprintf("%s%ds", ttlPrefix, ttl)
}

func wantedTTL(word string) (ttl uint32, ok bool) {
	text, is := strings.CutPrefix(word, ttlPrefix)
	n, err := strconv.ParseUint(strings.TrimSuffix(text, "s"), 10, 32)
	return uint32(n), is && err == nil && n > 0
}

// expires is when a write expires; zero: never.
func (r *run) expires(w *write) hlc.Time {
	if ttl := r.plan[w.operation].TTL; ttl != 0 {
		return w.order.clock + hlc.At(int64(ttl)*1000)
	}
	return 0
}

// expiredName is what the history calls the deletion that a write becomes when it expires.
func expiredName(dot causal.Dot) string { return dot.String() + " expired" }

// expiredStamp puts it between the write and all that are later.
func expiredStamp(o order) checker.Stamp {
	stamp := stampOf(o)
	stamp.Tie++
	return stamp
}

// noteExpiry has the history tell that a write has expired: somebody who has read it alone deletes the key.
func (r *run) noteExpiry(dot causal.Dot) {
	w := r.shadow.lookup(dot)
	if w == nil || slices.Contains(r.expiries, dot) {
		return
	}
	r.expiries = append(r.expiries, dot)
	session := len(r.sessions)
	r.sessions = append(r.sessions, "the expiry of "+w.key)
	o := checker.Operation{
		Session: session, Kind: checker.Read, Key: w.key, Value: r.plan[w.operation].Value, Version: dot.String(),
		Stamp: stampOf(w.order), Outcome: checker.Acknowledged,
	}
	gone := o
	gone.Kind, gone.Value, gone.Version, gone.Stamp = checker.Delete, "", expiredName(dot), expiredStamp(w.order)
	r.history = append(r.history, o, gone)
	r.historyOf = append(r.historyOf, w.operation, w.operation)
	r.versions = append(r.versions, dot, dot)
}

// hasExpired tells whether an answer that finds nothing names a value: one that has expired. Who deletes a key may also hear that few
// replicas know of that.
func (r *run) hasExpired(response *core.Response) bool {
	w := r.shadow.lookup(response.Dot)
	if w == nil || r.expires(w) == 0 {
		return false
	}
	asked := r.plan[response.ID-1].Op
	return shown(response.Status, response.Value) == wire.StatusNotFound || response.Status == wire.StatusUnconfirmed && asked == wire.OpDelete
}

// expiresOnTime: a key is there until it expires, and not any more afterwards, by the clocks that the answer can know.
func expiresOnTime(r *run, o *observation) error {
	w := r.shadow.lookup(o.response.Dot)
	if w == nil || r.expires(w) == 0 || r.scenario.Tolerance > 0 { // see livesItsTime
		return nil
	}
	s, at := o.server, r.expires(w)
	switch shown(o.response.Status, o.response.Value) {
	case wire.StatusFound:
		if f := &r.fates[o.number]; f.forwarded || f.proxied || o.response.Status == wire.StatusUnmet {
			return nil // the owner goes by what it knows, and others have to confirm that first
		}
		// Whoever has just come back is not sure what time it is.
		unsure := s.waits.now < s.waits.first+s.settings.SuspectAfter+s.settings.HeartbeatInterval
		if !unsure && hlc.At(min(s.wall, r.earlierHalf())) >= at {
			return fmt.Errorf("%s answers with %s at %d ms of its clock, which expired at %d ms", r.names[s.index], w.order.dot, s.wall, at.Millis())
		}
		if slices.Contains(r.shadow.expired[s.index], w.order.dot) {
			return fmt.Errorf("%s answers with %s, and had answered that it has expired", r.names[s.index], w.order.dot)
		}
	case wire.StatusNotFound:
		if at.Millis() > r.latest {
			return fmt.Errorf("%s answers that %s has expired, %d ms before any clock says so", r.names[s.index], w.order.dot, at.Millis()-r.latest)
		}
	default:
	}
	return nil
}

// earlierHalf is a time that half of the clocks show, or have gone past, some seconds ago: a node goes by what the others told last.
func (r *run) earlierHalf() int64 {
	const told = 20 * time.Second
	clocks := make([]int64, len(r.servers))
	for i := range clocks {
		clocks[i] = floorDivide(r.world.Clock(netsim.NodeID(i)).Wall, int64(netsim.Millisecond))
	}
	slices.Sort(clocks)
	return clocks[(len(clocks)-1)/2] - told.Milliseconds()
}

// staysExpired: whoever knows that a key has expired does not read it any more.
func staysExpired(r *run, o *observation) error {
	w := r.shadow.lookup(o.response.Dot)
	if w == nil || shown(o.response.Status, o.response.Value) != wire.StatusFound || r.expires(w) == 0 || r.expires(w) > r.fates[o.number].need.Clock {
		return nil
	}
	return fmt.Errorf("a read of %s returned %s, and its token knows a time at which that has expired", w.key, w.order.dot)
}
