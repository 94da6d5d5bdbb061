package apply

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Run evaluates a request, and stores the result in out.
func Run(in *Input, keys *View, request *Request, out *Result) {
	var e evaluation
	e.begin(in, keys, request, out)
	switch {
	case request.Mode == QuorumRead:
		e.runRead()
	case request.ImportTime != 0:
		e.importKey(&request.Change)
	case request.Step == nil:
		e.writeKey(&request.Change)
	case request.Step.Kind == hidden.Apply:
		e.writeKey(&request.Step.Change)
	case request.Mode == Plain:
		e.runPlainStep()
	default:
		e.runLoggedStep()
	}
	e.discardIfCold()
	if out.Verdict != Done {
		out.Writes = slices.Delete(out.Writes, 0, len(out.Writes))
	}
	out.Time = e.time
	out.Context = e.context
}

// evaluation is one call of Run.
type evaluation struct {
	in      *Input
	view    *View
	request *Request
	step    *hidden.Step // request.Step
	out     *Result

	time      hlc.Time // the timestamp of the next write
	now       hlc.Time // the time at which the request judges expiry
	backdated hlc.Time // the timestamp of the first out.Backdated writes

	context     causal.Context // see Result.Context
	ownsContext bool           // context no longer shares memory with the request
	addsData    bool           // one of the changes does
	coldReads   int            // the calls of valueOf that have found a cold value
	tables      []changedTable
}

func (e *evaluation) begin(in *Input, keys *View, request *Request, out *Result) {
	out.reset()
	e.in = in
	e.view = keys
	e.request = request
	e.step = request.Step
	e.out = out
	e.time = max(in.Times.Next, request.Context.Clock+1)
	e.now = in.Times.PassedFor(&request.Context)
	e.context = request.Context
}

func (e *evaluation) isPlain() bool { return e.request.Mode == Plain }

func (e *evaluation) isStep(kind hidden.Kind) bool { return e.step != nil && e.step.Kind == kind }

// lookup returns the version of a key, or nil. At a leader, that includes the unapplied entries.
func (e *evaluation) lookup(key string) *store.Version {
	stored, position := e.view.Store.Lookup(key)
	if stored == nil {
		return e.withUnapplied(key, nil)
	}
	e.out.After = max(e.out.After, position)
	return e.withUnapplied(key, new(*stored)) // the copy saves an allocation for a missing key
}

func (e *evaluation) withUnapplied(key string, stored *store.Version) *store.Version {
	if e.isPlain() {
		return stored
	}
	unapplied := e.view.Log.Unapplied(key)
	if unapplied == nil {
		return stored
	}
	e.out.ReadUnapplied = true
	return mergeInto(stored, unapplied)
}

// WithCommitted returns the version that key has for a request with the given Request.Committed, if the replica has
// the version v, which may be nil.
func WithCommitted(committed []store.Version, key string, v *store.Version) *store.Version {
	for i := range committed {
		if committed[i].Key == key {
			v = mergeInto(v, &committed[i])
		}
	}
	return v
}

// mergeInto is like store.MergeVersions, but here may be nil.
func mergeInto(here, v *store.Version) *store.Version {
	if here == nil {
		return v
	}
	return store.MergeVersions(here, v)
}

// peek returns the version that a client's key has for the request, and ignores expiry. The version is valid
// until the next peek or read.
func (e *evaluation) peek(key string) keyState {
	stored, position := e.view.Store.LookupInto(key, &e.out.current)
	e.out.After = max(e.out.After, position)
	return keyState{Version: WithCommitted(e.request.Committed, key, e.withUnapplied(key, stored))}
}

// read is like peek, but returns a tombstone for an expired value. A request with a quorum depends on all that it reads.
// A plain write does not, so that its readers need not wait for the value that it has overwritten.
func (e *evaluation) read(key string) keyState {
	v := e.peek(key).Version
	if v != nil && v.ExpiredBy(e.now) {
		v = v.ExpiryTombstone()
		if e.isPlain() { // only the node's clocks record this expiry
			e.out.After = AfterAll
		}
	}
	switch {
	case e.isPlain():
	case v == nil:
		e.dependOn(e.view.Absence)
	default:
		e.dependOn(v.Context)
		e.context.Clock = max(e.context.Clock, v.ObservedTime())
	}
	if v != nil && v.Deleted && v.TTL != 0 {
		e.observeExpiry(v.Expires())
	}
	return keyState{Version: v}
}

func hasValue(v *store.Version) bool { return v != nil && !v.Deleted }

// dependOn makes the request and its writes depend on context.
func (e *evaluation) dependOn(context causal.Packed) {
	if !e.ownsContext {
		e.context = e.context.Clone()
		e.ownsContext = true
	}
	context.MergeInto(&e.context)
	if e.isPlain() {
		e.time = max(e.time, e.context.Clock+1)
	}
}

// write adds a version, which gets its dot and context from stamp.
func (e *evaluation) write(v store.Version) { e.out.Writes = append(e.out.Writes, v) }

// backdate makes the writes so far get the timestamp t.
func (e *evaluation) backdate(t hlc.Time) {
	e.backdated = t
	e.out.Backdated = len(e.out.Writes)
}

// stamp gives the writes their dots and contexts, and returns them. No write may follow.
func (e *evaluation) stamp() []store.Version {
	if e.isPlain() {
		e.stampInSequence()
	} else {
		e.writeTables()
		e.stampTogether()
	}
	return e.out.Writes
}

// stampInSequence makes each plain write follow the one before it.
func (e *evaluation) stampInSequence() {
	for i := range e.out.Writes {
		t := e.timeOfWrite(i)
		v := &e.out.Writes[i]
		v.Dot = e.dotOfWrite(i)
		v.Context = e.packContext(t, v.Dot)
		e.time = max(e.time, t+1)
		e.out.After = AfterAll
	}
}

// stampTogether makes each write of a command depend on all of them, so that a reader sees all or none.
func (e *evaluation) stampTogether() {
	var context causal.Packed
	for i := range e.out.Writes {
		if i == 0 || i == e.out.Backdated {
			context = e.packContext(e.timeOfWrite(i), e.lastDot())
		}
		v := &e.out.Writes[i]
		v.Dot = e.dotOfWrite(i)
		v.Context = context
		e.extendRecord(v)
	}
}

func (e *evaluation) timeOfWrite(i int) hlc.Time {
	if i < e.out.Backdated {
		return e.backdated
	}
	return e.time
}

func (e *evaluation) dotOfWrite(i int) causal.Dot {
	return causal.Dot{Replica: e.in.Next.Replica, Seq: e.in.Next.Seq + uint64(i)}
}

// lastDot returns the last dot that a command uses. An entry without writes still uses one.
func (e *evaluation) lastDot() causal.Dot { return e.dotOfWrite(max(0, len(e.out.Writes)-1)) }

// packContext returns the request's context with the time t, and with its own writes up to last.
func (e *evaluation) packContext(t hlc.Time, last causal.Dot) causal.Packed {
	context := e.contextIn(e.out.vector, t, last)
	e.out.vector = context.Vector
	return causal.Pack(context)
}

// commitContext returns the context of a decision that the request makes.
func (e *evaluation) commitContext() causal.Context { return e.contextIn(nil, e.time, e.in.Next) }

func (e *evaluation) contextIn(memory causal.Vector, t hlc.Time, last causal.Dot) causal.Context {
	c := e.in.Configuration
	vector := append(memory[:0], e.context.Vector...).Raise(last)
	return causal.Context{Epoch: c.Epoch, Clock: t, Vector: c.RemoveRetiredReplicas(vector, c.Epoch), Reached: e.context.Reached}
}

// respond ends the request with the verdict Done.
func (e *evaluation) respond(r Reply) {
	e.out.Verdict = Done
	e.out.Reply = r
}

// respondWithVersion responds with a description of v, which is nil if the key has no version.
func (e *evaluation) respondWithVersion(status wire.Status, v *store.Version) {
	if v == nil {
		e.respond(Reply{Status: status, Context: e.view.Absence})
		return
	}
	e.out.Verdict = Done
	e.out.Reply.describeWithoutValue(status, v)
	if e.step == nil && showsValue(status) { // the value of the reply to a step is its outcome
		e.out.Reply.Value = e.valueOf(keyState{Version: v})
	}
}

// reject ends the request without an effect.
func (e *evaluation) reject(status wire.Status, reason string) {
	e.out.Verdict = Rejected
	e.out.Reply = Reply{Status: status, Reason: reason}
}
