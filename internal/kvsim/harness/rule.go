package harness

import (
	"iter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Rule is a property that must hold in every run. To add one, define it in the lowest layer that has the facts for it,
// and add an injector, which violates it deliberately, to the tests of package invariants to show that it can fail.
type Rule struct {
	Name        string // must never change, since capsules refer to it
	Spec        int    // section of SPEC.md that gives the guarantee
	Description string // the property, as printed by "simulate rules"
	Scenario    string // scenario that targets the rule and runs its injectors; "" for standard

	At    Hook // the hooks at which check is called
	Check func(r *Run, o *Observation) error
	// Updates maintain the rule's state, which is a type of its own held by RunState or ProcessState. At each hook, all
	// updates run before any check, even if the rule is no longer checked.
	Updates StateUpdates

	Only            func(s *Cluster) bool // selects the scenarios to which the rule applies; nil for all
	Severity        Severity
	NeedsHonestDisk bool // not checked after a crash loses records reported as durable

	Group RuleGroup // set by Define
}

// StateUpdates maps hooks to the functions that update a rule's state.
type StateUpdates map[Hook]func(r *Run, o *Observation)

// Severity determines the effect of a violation, and the order in which the rules of a hook are checked.
type Severity int8

// The severities.
const (
	SeverityGuard    Severity = iota - 1 // stops the run; the other rules of the hook depend on this one
	SeverityFatal                        // stops the run
	SeverityNonFatal                     // fails the run but continues, as the history may explain it better
	SeverityMinor                        // the run continues; reported only if nothing worse follows
)

// RuleGroup names the rules about one topic. A name of the form "group/part" is displayed as part of that group.
type RuleGroup string

// Hook is a point in a run at which rules are checked. Each hook is one bit, so a value can hold a set of hooks. The
// comments below list the observation fields that are set at each hook. The field server is also set, except at the
// client hooks (AtClientSend, and AtClientResponse to AtAudit), and at the last five.
type Hook uint64

// The hooks.
const (
	AtStep          Hook = 1 << iota // a machine has taken a step; the hooks up to AtSendTransfer select kinds of step
	AtChange                         // changed the node's role in the cluster (Server.hasChanged), or follows Server.WatchNextStep
	AtSample                         // sampled for an internal consistency check (IsSampledForSelfCheck)
	AtUnready                        // outside a cluster, or before the process was first ready
	AtBusy                           // while requests are waiting or pages are being assembled
	AtReceiveWork                    // received a message other than a heartbeat or Raft message
	AtReceiveBatch                   // received a batch of writes
	AtReceiveState                   // received part of a state transfer
	AtRecord                         // wrote records (Run.Output)
	AtReplies                        // produced responses
	AtProbe                          // reached coverage probes
	AtAppliedChange                  // changed the applied vector (server.have is the old one)
	AtSend                           // sent messages
	AtSendTransfer                   // sent a request for a state transfer, or part of one
	AtOutput                         // the step's messages and responses are on their way: server.Sent
	AtNewWrite                       // a write was assigned its dot: accepted, NewWrite
	AtImport                         // like AtNewWrite, for an import
	AtEffect                         // a node is the first to apply a write other than an import: NewWrite
	AtCollect                        // a machine collected a tombstone: NewWrite

	AtBoot           // a process was created from its disk
	AtRestored       // it took its first step
	AtNewIncarnation // it started a new incarnation, after the cluster ended the old one
	AtExit           // it shuts down gracefully
	AtKill           // it was killed or crashed, and the next process starts
	AtWipe           // it lost a disk that peers knew of, and the next process starts

	AtBootstrap    // the first node bootstraps a cluster
	AtAdopt        // a node adopted a configuration: server.former, server.adopted
	AtNewestConfig // that configuration is the newest so far: before, Known.Newest
	AtEntry        // a log entry is applied: before, entry, after; no server if synthetic

	AtClientSend     // a client sends a request: number
	AtRequest        // a server receives it: number
	AtWait           // a step left it unanswered: number
	AtReply          // a machine responds to a client: number, response
	AtOperationEnd   // a delivered workload operation ends: number; response, unless it timed out
	AtClientResponse // a client receives the response it is waiting for: number, response, token
	AtPage           // that response is a page of keys
	AtLateResponse   // a client receives a response after disconnecting: number, response
	AtAudit          // an audit request ends: number; response, unless it timed out

	AtOverrun // the run has exceeded the scenario's MaxEvents
	AtHeal    // the faults end
	AtSettled // the cluster has had time to settle, and the audit begins
	AtHistory // the run is over, whether or not it failed
	AtEnd     // the run is over, and nothing has failed

	NumHooks = iota
)

// Observation describes the event that fired a hook. A rule examines it along with the state of the run.
type Observation struct {
	Hook   Hook
	Server *Server

	Before, After *view.Configuration
	Entry         view.Entry
	Accepted      *core.AcceptedWrite
	NewWrite      *Write

	Call     *Call // set with number at the hooks that the harness fires; nil if no client has sent the request
	Number   int32 // the ID of the request minus one, with which a workload can index its plan
	Response *core.Response
	Token    *causal.Context // causal context of the response's token
}

// Status returns the status of the response, or zero if there is none.
func (o *Observation) Status() wire.Status {
	if o.Response == nil {
		return 0
	}
	return o.Response.Status
}

// ReceivedBody returns the body of the message that the current step received, if it has type B.
func ReceivedBody[B wire.Body](r *Run) (body B, ok bool) {
	if r.Received != nil {
		body, ok = r.Received.Body.(B)
	}
	return body, ok
}

// SentBodies yields the current step's outgoing messages whose body has type B.
func SentBodies[B wire.Body](r *Run) iter.Seq2[*core.OutgoingMessage, B] {
	return func(yield func(*core.OutgoingMessage, B) bool) {
		for send := range PointersTo(r.Output.Sends) {
			if body, ok := send.Message.Body.(B); ok && !yield(send, body) {
				return
			}
		}
	}
}

// PointersTo yields pointers to the elements of a slice.
func PointersTo[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := 0; i < len(all) && yield(&all[i]); i++ {
		}
	}
}

// RepliesWith reports whether the current step sends a matching body to the sender of the message it received.
func RepliesWith[B wire.Body](r *Run, matches func(B) bool) bool {
	for send, body := range SentBodies[B](r) {
		if send.Message.To == r.Received.From && matches(body) {
			return true
		}
	}
	return false
}
