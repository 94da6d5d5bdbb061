package antientropy

import (
	"fmt"
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Config sets the pace of a Verifier. All fields must be positive.
type Config struct {
	Period time.Duration // from the end of a pass to the start of the next
	Keys   int           // keys in one request, which always finishes its slot
	Pause  time.Duration // after that many keys in an urgent pass
	Retry  time.Duration // until a request is first repeated
}

const (
	routineSlowdown = 32 // how much longer a periodic pass pauses than an urgent one
	maxBackoff      = 3  // how often the timeout doubles, so that repeated responses leave room on a slow link
)

// Sibling is another owner of some of the node's slots.
type Sibling struct {
	Member int
	Slots  shard.Set
}

// Verifier runs the passes of one replica, independently for each sibling. Create one with New.
type Verifier struct {
	config   Config
	passes   []pass
	lastID   uint64
	finished uint64
	due      time.Duration // no pass has work before then
}

// pass is the current or next comparison with a sibling. It checks all writes that either side had at its start.
type pass struct {
	Sibling
	urgent   bool // it does not wait for the period, and runs at full speed
	suspect  bool // repairs preceded it, so its first request makes the sibling check its own copy
	repaired bool // it has made repairs
	again    bool // another urgent pass follows

	left         shard.Set       // the slots that remain
	ours, theirs causal.Coverage // the applied vectors at the first request, and in the first response
	request      wire.Checksums  // the range in progress, without Sums; its ID is zero until it is sent
	cost         int             // of scanning that range
	attempts     int             // requests since the last progress
	due          time.Duration
	paused       bool // due is the end of a pause, rather than a timeout or the period
}

// New returns a Verifier without siblings. The ids of its requests follow lastID, and must not repeat the ids
// of an earlier boot.
func New(config Config, lastID uint64) *Verifier {
	return &Verifier{config: config, lastID: lastID, due: math.MaxInt64}
}

// SetSiblings abandons all passes, and schedules one with each of the given siblings. The new passes are urgent if an
// abandoned one was.
func (v *Verifier) SetSiblings(now time.Duration, siblings []Sibling) {
	next := pass{urgent: v.IsUrgent(), due: now + v.config.Period}
	for i := range v.passes {
		p := &v.passes[i]
		next.due, next.suspect = min(next.due, p.due), next.suspect || p.suspect || p.repaired
	}
	if next.urgent {
		next.due = 0
	}
	v.passes, v.due = v.passes[:0], next.due
	for _, s := range siblings {
		next.Sibling, next.left = s, s.Slots
		v.passes = append(v.passes, next)
	}
}

// Restart starts an urgent pass with each sibling, in place of the one in progress.
func (v *Verifier) Restart() {
	for i := range v.passes {
		v.RestartWith(v.passes[i].Member)
	}
}

// RestartWith is like Restart for one member. It does nothing if that is not a sibling.
func (v *Verifier) RestartWith(member int) {
	if p := v.passWith(member); p != nil {
		*p, v.due = pass{Sibling: p.Sibling, left: p.Slots, urgent: true, suspect: p.suspect || p.repaired}, 0
	}
}

// Recheck is like Restart, but lets the passes in progress finish first. Siblings can therefore request it of each other
// without preventing progress.
func (v *Verifier) Recheck() {
	for i := range v.passes {
		if p := &v.passes[i]; p.ours == nil {
			v.RestartWith(p.Member)
		} else {
			p.urgent, p.again = true, true
		}
	}
}

func (v *Verifier) passWith(member int) *pass {
	for i := range v.passes {
		if v.passes[i].Member == member {
			return &v.passes[i]
		}
	}
	return nil
}

// Finished returns the number of passes that were completed.
func (v *Verifier) Finished() uint64 { return v.finished }

// IsUrgent reports whether an urgent pass is unfinished.
func (v *Verifier) IsUrgent() bool {
	for i := range v.passes {
		if v.passes[i].urgent {
			return true
		}
	}
	return false
}

// Progress describes the comparison with one sibling.
type Progress struct {
	Member      int
	Slots, Left int // Left counts the slots that an urgent pass has yet to compare
}

// Progress returns the state of each sibling's pass.
func (v *Verifier) Progress() (all []Progress) {
	for i := range v.passes {
		p := &v.passes[i]
		if all = append(all, Progress{Member: p.Member, Slots: p.Slots.Len()}); p.urgent {
			all[i].Left = p.left.Len()
		}
	}
	return all
}

// IsDue reports whether Requests may have work.
func (v *Verifier) IsDue(now time.Duration) bool { return now >= v.due }

// NextWakeTime returns the end of the next pause, or next if that is earlier. Timeouts and the period need no
// precision, so they are left to the caller's regular steps.
func (v *Verifier) NextWakeTime(next time.Duration) time.Duration {
	if next <= v.due {
		return next
	}
	for i := range v.passes {
		if p := &v.passes[i]; p.paused {
			next = min(next, p.due)
		}
	}
	return next
}

// Check returns an error if a pass is due before the time on which IsDue and NextWakeTime rely. It is meant for tests.
func (v *Verifier) Check() error {
	for i := range v.passes {
		if p := &v.passes[i]; p.due < v.due {
			return fmt.Errorf("the comparison with member %d is due at %v, but the verifier is idle until %v", p.Member, p.due, v.due)
		}
	}
	return nil
}

// Request is a message for a sibling.
type Request struct {
	Member int
	Body   *wire.Checksums
}

// Requests returns the requests that are due, for the siblings that are reachable.
func (v *Verifier) Requests(now time.Duration, r *Replica, reachable func(member int) bool) (requests []Request) {
	v.due = math.MaxInt64
	for i := range v.passes {
		p := &v.passes[i]
		if now >= p.due {
			if p.due, p.paused = now+v.config.Retry, false; reachable(p.Member) {
				requests = append(requests, Request{p.Member, v.nextRequest(p, r)})
				p.due = now + v.config.Retry<<min(p.attempts, maxBackoff)
				p.attempts++
			}
		}
		v.due = min(v.due, p.due)
	}
	return requests
}

// nextRequest returns the request for the range in progress, or for the next one. A repeated request keeps its id, so
// that a slow response still counts.
func (v *Verifier) nextRequest(p *pass, r *Replica) *wire.Checksums {
	if p.ours == nil {
		p.ours = r.Store.Applied().Clone()
	}
	if p.request.Slots.IsEmpty() {
		p.request.Slots, p.cost = r.Store.FirstSlots(&p.left, v.config.Keys)
	}
	if p.request.ID == 0 {
		v.lastID++
		p.request.ID = v.lastID
	}
	request := p.request
	request.Watermark, request.Suspect = r.Watermark, p.suspect && p.theirs == nil
	request.Sums = checksums(r.Store, &request, 1+p.cost/keysPerBucket)
	return &request
}

// Receive handles a sibling's response, which must be from the epoch of r. It returns the versions with which the
// caller must overwrite its own.
func (v *Verifier) Receive(now time.Duration, r *Replica, member int, response *wire.Mismatches) (repairs []*store.Version) {
	p := v.passWith(member)
	if p == nil || response.ID == 0 || p.request.ID != response.ID {
		return nil
	}
	if p.theirs == nil {
		p.theirs = response.Have
	}
	if response.MaxSlots != 0 {
		if response.MaxSlots < uint64(p.request.Slots.Len()) {
			p.request.Slots, p.request.ID, p.cost = p.request.Slots.Lowest(int(response.MaxSlots)), 0, v.config.Keys
			p.due, p.paused, p.attempts, v.due = now, true, 0, min(v.due, now)
		}
		return nil
	}
	repairs, lags := p.judge(r, response)
	p.request.ID, p.repaired = 0, p.repaired || len(repairs) > 0
	if !lags { // otherwise the range is repeated after the timeout
		v.advance(now, p, response.Next)
	}
	return repairs
}

// judge returns the repairs that a response calls for. Keys with writes in flight are skipped, but if such a write may
// be older than the pass, lags is true.
func (p *pass) judge(r *Replica, response *wire.Mismatches) (repairs []*store.Version, lags bool) {
	for i := range response.Versions {
		theirs := &response.Versions[i]
		slot := shard.SlotOf(theirs.Key)
		if !p.request.Slots.Has(slot) {
			continue
		}
		have := response.Have.At(slot)
		switch repair, decided := r.judge(theirs, have); {
		case repair != nil:
			repairs = append(repairs, repair)
		case !decided:
			lags = lags || r.lacks(slot, have, p.ours.At(slot)) || r.lacks(slot, have, r.Watermark.Vector) ||
				r.lacks(slot, r.Store.Applied().At(slot), p.theirs.At(slot))
		}
	}
	return repairs, lags
}

// advance moves on to the hash next in the current range or, if that is zero, to the next range.
func (v *Verifier) advance(now time.Duration, p *pass, next uint64) {
	if p.request.From, p.attempts = next, 0; next == 0 {
		p.left, p.request = p.left.Minus(&p.request.Slots), wire.Checksums{}
	}
	switch {
	case !p.left.IsEmpty():
		pause := v.config.Pause * time.Duration(p.cost) / time.Duration(v.config.Keys)
		if !p.urgent {
			pause *= routineSlowdown
		}
		p.due, p.paused = now+pause, true
	case p.repaired: // all siblings may need the repaired versions
		for i := range v.passes {
			v.passes[i].suspect = true
		}
		v.Restart()
	case p.again:
		p.suspect = false
		v.RestartWith(p.Member)
	default:
		v.finished++
		*p = pass{Sibling: p.Sibling, left: p.Slots, due: now + v.config.Period}
	}
	v.due = min(v.due, p.due)
}
