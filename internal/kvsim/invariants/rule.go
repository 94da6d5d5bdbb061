package invariants

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
)

// rule is a property that must hold in every run. To add one, define it in the rules_*.go file of its group, and add
// an injector, which violates it deliberately, to that file's test to show that the rule can fail.
type rule struct {
	name        string // must never change, since capsules refer to it
	spec        int    // section of SPEC.md that gives the guarantee
	description string // the property, as printed by "simulate rules"
	scenario    string // scenario that targets the rule and runs its injectors; "" for standard

	at    hook // the hooks at which check is called
	check func(r *run, o *observation) error
	// updates maintain the rule's state, which is a type of its own held by runState or processState. At each hook, all
	// updates run before any check, even if the rule is no longer checked.
	updates stateUpdates

	only            func(s *Scenario) bool // selects the scenarios to which the rule applies; nil for all
	severity        severity
	needsHonestDisk bool // not checked after a crash loses records reported as durable

	group ruleGroup // set by define
}

// stateUpdates maps hooks to the functions that update a rule's state.
type stateUpdates map[hook]func(r *run, o *observation)

// severity determines the effect of a violation, and the order in which the rules of a hook are checked.
type severity int8

const (
	severityGuard    severity = iota - 1 // stops the run; the other rules of the hook depend on this one
	severityFatal                        // stops the run
	severityNonFatal                     // fails the run but continues, as the history may explain it better
	severityMinor                        // the run continues; reported only if nothing worse follows
)

// ruleGroup names the rules of one file. A name of the form "group/part" is displayed as part of that group.
type ruleGroup string

// hook is a point in a run at which rules are checked. Each hook is one bit, so a value can hold a set of hooks. The
// comments below list the observation fields that are set at each hook. The field server is also set, except at the
// client hooks (atClientSend, and atClientResponse to atAudit), and at the last five.
type hook uint64

const (
	atStep          hook = 1 << iota // a machine has taken a step; the hooks up to atSendTransfer select kinds of step
	atSample                         // sampled for an internal consistency check (isSampledForSelfCheck)
	atUnready                        // outside a cluster, or before the process was first ready
	atBusy                           // while requests are waiting or pages are being assembled
	atReceiveWork                    // received a message other than a heartbeat or Raft message
	atReceiveBatch                   // received a batch of writes
	atReceiveState                   // received part of a state transfer
	atRecord                         // wrote records (run.output)
	atReplies                        // produced responses
	atProbe                          // reached coverage probes
	atAppliedChange                  // changed the applied vector (server.have is the old one)
	atSend                           // sent messages
	atSendTransfer                   // sent a request for a state transfer, or part of one
	atNewWrite                       // a client's write was assigned its dot: accepted, newWrite
	atImport                         // like atNewWrite, for an import
	atEffect                         // a node is the first to apply a client's write: newWrite
	atCollect                        // a machine collected a tombstone: newWrite

	atBoot           // a process was created from its disk
	atRestored       // it took its first step
	atNewIncarnation // it started a new incarnation, after the cluster ended the old one
	atExit           // it shuts down gracefully
	atKill           // it was killed or crashed, and the next process starts
	atWipe           // it lost a disk that peers knew of, and the next process starts

	atBootstrap    // the first node bootstraps a cluster
	atAdopt        // a node adopted a configuration: server.former, server.adopted
	atNewestConfig // that configuration is the newest so far: before, oracle.newest
	atEntry        // a log entry is applied: before, entry, after; no server if synthetic

	atClientSend     // a client sends a request: number
	atRequest        // a server receives it: number
	atWait           // a step left it unanswered: number
	atReply          // a machine responds to a client: number, response
	atOperationEnd   // a delivered workload operation ends: number; response, unless it timed out
	atClientResponse // a client receives the response it is waiting for: number, response, token
	atPage           // that response is a page of keys
	atLateResponse   // a client receives a response after disconnecting: number, response
	atAudit          // an audit request ends: number; response, unless it timed out

	atOverrun // the run has exceeded the scenario's MaxEvents
	atHeal    // the faults end
	atSettled // the cluster has had time to settle, and the audit begins
	atHistory // the run is over, whether or not it failed
	atEnd     // the run is over, and nothing has failed

	numHooks = iota
)

// observation describes the event that fired a hook. A rule examines it along with the state of the run.
type observation struct {
	hook   hook
	server *server

	before, after *view.Configuration
	entry         view.Entry
	accepted      *core.AcceptedWrite
	newWrite      *writeRecord

	number   int32 // index into run.plan and run.opStates
	response *core.Response
	token    *causal.Context // causal context of the response's token
}

// status returns the status of the response, or zero if there is none.
func (o *observation) status() wire.Status {
	if o.response == nil {
		return 0
	}
	return o.response.Status
}

// receivedBody returns the body of the message that the current step received, if it has type B.
func receivedBody[B wire.Body](r *run) (body B, ok bool) {
	if r.received != nil {
		body, ok = r.received.Body.(B)
	}
	return body, ok
}

// sentBodies yields the current step's outgoing messages whose body has type B.
func sentBodies[B wire.Body](r *run) iter.Seq2[*core.OutgoingMessage, B] {
	return func(yield func(*core.OutgoingMessage, B) bool) {
		for send := range pointersTo(r.output.Sends) {
			if body, ok := send.Message.Body.(B); ok && !yield(send, body) {
				return
			}
		}
	}
}

// pointersTo yields pointers to the elements of a slice.
func pointersTo[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := 0; i < len(all) && yield(&all[i]); i++ {
		}
	}
}

// repliesWith reports whether the current step sends a matching body to the sender of the message it received.
func repliesWith[B wire.Body](r *run, matches func(B) bool) bool {
	for send, body := range sentBodies[B](r) {
		if send.Message.To == r.received.From && matches(body) {
			return true
		}
	}
	return false
}

// rules holds all rules in the order in which they are checked, and does not change after initialization. A run that
// violates several rules reports the first, and capsules record its name, so the order of existing rules must not
// change. The rules of one group are in order of initialization. That is their order in the file, except that Go delays
// a rule which uses a variable from a file whose name sorts later.
var rules []*rule

// groupOrder lists all groups in the order in which their rules are checked.
var groupOrder = []ruleGroup{
	backupsRules, conditionsRules, configurationRules, adminRules, durabilityRules, expiryRules,
	listingsRules, membersRules, messagesRules, ownersRules, queriesRules, replicationRules, requestsRules, sessionsRules,
	stopsRules,
}

// lastRules names the rules that are checked after all groups, as existing capsules expect.
var lastRules = []string{"token.of_nobody_has_no_effect", "administration", "linearizability", "audit.key_counts_are_right", protocol.RuleName}

// rank returns the key by which rules is sorted.
func (r *rule) rank() int {
	if at := slices.Index(lastRules, r.name); at >= 0 {
		return len(groupOrder) + at
	}
	return slices.Index(groupOrder, r.group)
}

// define registers a rule in group g, after the rules of the same rank.
func (g ruleGroup) define(r rule) *rule {
	r.group = g
	at := sort.Search(len(rules), func(i int) bool { return rules[i].rank() > r.rank() })
	rules = slices.Insert(rules, at, &r)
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

// Rules describes the invariants.
func Rules() (all []Rule) {
	for _, r := range rules {
		group, _, _ := strings.Cut(string(r.group), "/")
		all = append(all, Rule{r.name, group, r.spec, r.description, cmp.Or(r.scenario, "standard"), r.severity == severityMinor, r.needsHonestDisk})
	}
	return all
}
