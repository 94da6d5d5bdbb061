package kvsim

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// rule is a property that must hold in every run. To add one, define it in the rules_*.go file of its group, and add
// a breach (a deliberate violation) to that file's test to show that the rule can fail.
type rule struct {
	name     string // must never change, since capsules refer to it
	spec     int    // section of SPEC.md that gives the guarantee
	says     string // the property, as printed by "simulate rules"
	scenario string // scenario that targets the rule and runs its breaches; "" for standard

	at    moment // the moments at which check is called
	check func(r *run, o *observation) error
	// notes update the rule's state, which is a type of its own held by ofRun or ofProcess. At each moment all notes
	// run before any check, even if the rule is no longer checked.
	notes notes

	only            func(s *Scenario) bool // selects the scenarios to which the rule applies; nil for all
	severity        severity
	needsHonestDisk bool // not checked after a crash loses records reported as durable
	atRest          bool // not checked if a configuration change cannot complete; see changeIsStuck

	promise promise // set by define
}

// notes maps moments to the functions that update a rule's state.
type notes map[moment]func(r *run, o *observation)

// severity determines the effect of a violation, and the order in which the rules of a moment are checked.
type severity int8

const (
	guard    severity = iota - 1 // stops the run; the other rules of the moment depend on this one
	stop                         // stops the run
	nonFatal                     // fails the run but lets it continue, as the sessions' view explains the failure better
	minor                        // the run continues; reported only if nothing worse follows
)

// promise is the name of a group of rules, and of their file.
type promise string

// moment is a bit set of the points in a run at which rules are checked. The comments list the observation fields
// that are set. server is also set, except at client moments (atAsk, and atAnswer to atAudit), atWalk and the last
// five.
type moment uint64

const (
	atInput          moment = 1 << iota // a machine is about to process server.input
	atStep                              // it has taken a step; those up to atTimer select kinds of step
	atSample                            // sampled for an internal consistency check (looksInside)
	atUnready                           // outside a cluster, or before the process was first ready
	atBusy                              // while requests are waiting or pages are being assembled
	atDamage                            // received a message (run.received) sampled for corruption (corrupts)
	atOtherEpoch                        // received a message of another epoch, or one that brought a new configuration
	atReceiveWork                       // received a message other than a heartbeat or Raft message (a minority)
	atReceiveBatch                      // received a batch of writes
	atReceiveForward                    // received a forward
	atReceiveReply                      // received the reply to a forward
	atReceiveState                      // received part of a state transfer
	atRecord                            // wrote records (run.output)
	atReplies                           // produced responses
	atSituation                         // reached coverage probes
	atLog                               // wrote log lines
	atCover                             // changed the applied vector (server.have is the old one)
	atSend                              // sent messages
	atSendWork                          // sent a message other than a heartbeat or Raft message
	atSendForward                       // sent a forward
	atSendCopy                          // sent a request for a state transfer, or part of one
	atTimer                             // was caused by the machine's timer
	atMint                              // a client's write was assigned its dot: accepted, minted
	atImport                            // the same for an import or a leaseholder's rewrite
	atMade                              // the same for a version created by a transaction
	atCollect                           // a machine collected a tombstone: minted

	atBoot     // a process was created from its disk
	atRestored // it took its first step
	atNewLife  // it started a new incarnation, after the cluster ended the old one
	atExit     // it shuts down gracefully
	atKill     // it was killed or crashed, and the next process starts
	atWipe     // it lost a disk that peers knew of, and the next process starts

	atFounding // the first node bootstraps a cluster
	atAdopt    // a node adopted a configuration: server.former, server.adopted
	atChange   // that configuration is the newest so far: before, oracle.newest
	atEntry    // a log entry is applied: before, entry, after; no server if synthetic
	atReplay   // all entries up to a change were applied: after
	atWalk     // synthetic entries led to a configuration that waits for nothing: after

	atAsk        // a client sends a request: number
	atRequest    // a server receives it: number
	atWait       // a step left it unanswered: number
	atPart       // a machine returns part of a page to its shell: number, question, response, waited
	atReply      // a machine responds to a client: number, response
	atEnding     // a delivered workload operation ends: number; response, unless it timed out
	atAnswer     // a client receives the response it is waiting for: number, response, token
	atPage       // that response is a page of keys
	atLateAnswer // a client receives a response after hanging up: number, response
	atAudit      // an audit request ends: number; response, unless it timed out

	atOverrun // the run has exceeded the scenario's MaxEvents
	atHeal    // the faults end
	atSettled // the cluster has had time to settle, and the audit begins
	atHistory // the run is over, whether or not it failed
	atEnd     // the run is over, and nothing has failed

	moments = iota
)

// observation holds the details of a moment, which a rule examines along with the run.
type observation struct {
	moment moment
	server *server

	before, after *view.Configuration
	entry         view.Entry
	accepted      *core.Accepted
	minted        *write

	number   int32 // index into run.plan and run.opStates
	response *core.Response
	token    *causal.Context // causal context of the response's token
	question *wire.Listing
	waited   netsim.Time // upper bound on the time since the part was requested
}

// status returns the status of the response, or zero if there is none.
func (o *observation) status() wire.Status {
	if o.response == nil {
		return 0
	}
	return o.response.Status
}

// received returns the body of the message that the current step received, if it has type B.
func received[B wire.Body](r *run) (body B, ok bool) {
	if r.received != nil {
		body, ok = r.received.Body.(B)
	}
	return body, ok
}

// sends yields the current step's outgoing messages whose body has type B.
func sends[B wire.Body](r *run) iter.Seq2[*core.Send, B] {
	return func(yield func(*core.Send, B) bool) {
		for send := range each(r.output.Sends) {
			if body, ok := send.Message.Body.(B); ok && !yield(send, body) {
				return
			}
		}
	}
}

// each yields pointers to the elements of a slice.
func each[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := 0; i < len(all) && yield(&all[i]); i++ {
		}
	}
}

// answers reports whether the current step sends a matching body to the sender of the message it received.
func answers[B wire.Body](r *run, such func(B) bool) bool {
	for send, body := range sends[B](r) {
		if send.Message.To == r.received.From && such(body) {
			return true
		}
	}
	return false
}

// rules holds all rules in order of initialization, and does not change afterwards. A run that violates several rules
// reports the first, and capsules record its name. Go delays a rule that uses a variable from a file whose name sorts
// later, so moving such a variable can change the order.
var rules []*rule

// define registers a rule in group p.
func (p promise) define(r rule) *rule {
	r.promise = p
	rules = append(rules, &r)
	return &r
}

// Rule describes a rule, for display.
type Rule struct {
	Name     string `json:"name"`
	Promise  string `json:"promise"`
	Spec     int    `json:"spec"`
	Says     string `json:"says"`
	Scenario string `json:"scenario"`
	Lesser   bool   `json:"lesser"`   // a violation is reported only if nothing worse follows
	Trusting bool   `json:"trusting"` // not checked after a disk has falsely reported a sync
}

// Rules describes all rules, sorted by group.
func Rules() (all []Rule) {
	for _, r := range rules {
		all = append(all, Rule{r.name, string(r.promise), r.spec, r.says, cmp.Or(r.scenario, "standard"), r.severity == minor, r.needsHonestDisk})
	}
	all = append(all, oracleRules()...)
	slices.SortStableFunc(all, func(a, b Rule) int { return strings.Compare(a.Promise, b.Promise) })
	return all
}
