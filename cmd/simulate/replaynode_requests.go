package main

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// requestTrace records how a replayed node handled a request.
type requestTrace struct {
	Number  core.RequestID `json:"request"`
	At      time.Time      `json:"at"`
	Op      string         `json:"op"`
	Key     string         `json:"key,omitempty"`
	Follows string         `json:"follows"` // the client's causal context: the last write seen of each replica
	Answer  string         `json:"answer"`  // the response; "" if there is none yet
	Version string         `json:"version,omitempty"`
	Gone    string         `json:"gone,omitempty"` // why the key no longer exists
	Waited  float64        `json:"waited-ms"`
	Story   []requestEvent `json:"story,omitempty"`

	traced bool
	begin  time.Duration
	wait   core.WaitStatus
	after  core.Position // log position that must be durable before the response is sent
}

// requestEvent is one event in the handling of a request.
type requestEvent struct {
	After float64 `json:"after-ms"`
	What  string  `json:"what"`
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (a *requestTrace) addEvent(now time.Duration, format string, args ...any) {
	if a.traced {
		a.Story = append(a.Story, requestEvent{milliseconds(now - a.begin), fmt.Sprintf(format, args...)})
	}
}

// updateRequestTraces updates the request traces after the replayed node has handled one input, such as a request or a
// message.
func (r *nodeReplay) updateRequestTraces() {
	in, out := &r.player.Input, &r.player.Output
	if name := r.player.Obsolete; name != "" {
		r.Messages++
		r.Obsolete[name]++
	}
	switch in.Kind {
	case core.InputRequest:
		r.Requests++
		r.trackRequest(&in.Request)
	case core.InputCancel:
		if a := r.pending[in.Request.ID]; a != nil {
			a.addEvent(in.Mono, "the client cancels the request")
			delete(r.pending, in.Request.ID)
		}
	case core.InputMessage:
		r.Messages++
		r.traceMessage(in.Message)
	case core.InputWake, core.InputStop, core.InputStartImports, core.InputVerify, core.InputLoaded:
	}
	for i := range out.Replies {
		r.traceResponse(&out.Replies[i])
	}
	for _, a := range r.tracing {
		if wait := r.player.Machine.WaitsFor(a.Number); wait != a.wait {
			a.wait = wait
			if wait.Why != "" {
				a.addEvent(in.Mono, "%s", wait.Why)
			}
		}
	}
	r.tracing = filterTraces(r.tracing, func(a *requestTrace) bool { return r.pending[a.Number] == a })
	r.awaitingSync = filterTraces(r.awaitingSync, func(a *requestTrace) bool {
		if in.Durable < a.after {
			return true
		}
		a.addEvent(in.Mono, "the response is sent, now that its data is durable")
		return false
	})
}

// filterTraces removes, in place, the traces for which keep returns false.
func filterTraces(traces []*requestTrace, keep func(*requestTrace) bool) []*requestTrace {
	kept := traces[:0]
	for _, a := range traces {
		if keep(a) {
			kept = append(kept, a)
		}
	}
	return kept
}

// trackRequest starts a trace for a client request. It skips a request that got an immediate response, unless --request
// or --key selects it.
func (r *nodeReplay) trackRequest(q *core.Request) {
	in := &r.player.Input
	traced := r.wanted[q.ID] || r.key != "" && q.Key == r.key && q.Op.AppliesToKey()
	if replies := r.player.Output.Replies; !traced && len(replies) > 0 && replies[0].ID == q.ID {
		return
	}
	a := &requestTrace{Number: q.ID, At: time.UnixMilli(in.Wall).UTC(), Op: q.Op.String(), Key: q.Key, traced: traced, begin: in.Mono}
	r.pending[q.ID] = a
	if !traced {
		return
	}
	r.Told = append(r.Told, a)
	r.tracing = append(r.tracing, a)
	if configuration := r.player.Machine.Configuration(); configuration != nil {
		var needs causal.Context
		if _, _, err := configuration.Tokens.Merge(&needs, q.Tokens, nil, nil); err == nil && len(needs.Vector) > 0 {
			a.Follows = needs.Vector.String()
		}
	}
}

// traceMessage adds an event to the trace of each request that was waiting for a write or a reply that this peer
// message delivers.
func (r *nodeReplay) traceMessage(message *wire.Message) {
	var writes []store.Version
	switch body := message.Body.(type) {
	case *wire.Batch:
		writes = body.Writes
	case *wire.State:
		writes = body.Versions
	case *wire.Reply:
	default:
		return
	}
	configuration := r.player.Machine.Configuration()
	if configuration == nil || message.IsRelayedBy(r.player.Machine.Incarnation()) {
		return
	}
	from := "a non-member node"
	if i := configuration.MemberOf(message.From); i >= 0 {
		from = configuration.Members[i].Address
	}
	for _, a := range r.tracing {
		for i := range writes {
			if v := &writes[i]; v.Dot == a.wait.Write {
				a.addEvent(r.player.Input.Mono, "%s sends write %v for key %q", from, v.Dot, v.Key)
			}
		}
	}
	if reply, ok := message.Body.(*wire.Reply); ok {
		for i := range r.player.Output.Replies {
			if a := r.pending[r.player.Output.Replies[i].ID]; a != nil {
				a.addEvent(r.player.Input.Mono, "%s responds: %v", from, reply.Status)
			}
		}
	}
}

// notFoundReason returns text that says whether the key of a not-found response was deleted or had expired. It returns
// "" if the node no longer stores the version of the key that dot identifies.
func (r *nodeReplay) notFoundReason(key string, dot causal.Dot) string {
	switch v := r.player.Machine.Lookup(key); {
	case v == nil || v.Dot != dot:
		return ""
	case v.TTL != 0:
		return ", which expired at " + formatClockTime(time.UnixMilli(v.Expires().Millis()))
	case v.Deleted:
		return ", which deleted it"
	}
	return ""
}

// traceResponse completes the trace of a request with its response.
func (r *nodeReplay) traceResponse(response *core.Response) {
	in := &r.player.Input
	a := r.pending[response.ID]
	if a == nil {
		return
	}
	delete(r.pending, response.ID)
	a.Answer, a.Waited = response.Status.String(), milliseconds(in.Mono-a.begin)
	if response.Dot != (causal.Dot{}) {
		a.Version = response.Dot.String()
	}
	text := a.Answer
	if response.Status == wire.StatusNotFound {
		a.Gone = r.notFoundReason(a.Key, response.Dot)
	}
	switch {
	case response.Reason != "":
		text += ": " + response.Reason
	case a.Version != "":
		text += ", write " + a.Version + a.Gone
	}
	a.addEvent(in.Mono, "response: %s", text)
	if a.traced && response.After > in.Durable {
		a.after = response.After
		r.awaitingSync = append(r.awaitingSync, a)
	}
	if in.Mono > a.begin {
		r.Waited++
		r.recordIfAmongSlowest(a)
	}
}
