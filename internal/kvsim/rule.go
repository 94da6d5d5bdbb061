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

// rule is something that must hold in every run. A new rule is one value in the file of its promise,
// rules_*.go, and a breach in the test of that file, which shows that the rule can fail.
type rule struct {
	name     string // capsules expect it, so it never changes
	spec     int    // the section of SPEC.md that makes the promise
	says     string // what must hold, as "simulate rules" prints it
	scenario string // aims at the rule, and is where its breaches are planted; "": standard

	at    moment // when check is called: one moment or several
	check func(r *run, o *observation) error
	// notes keep the memory of the rule, a type of its own that ofRun or ofProcess hold. All notes of a
	// moment are taken before its checks, also when the rule is not judged any more.
	notes notes

	only            func(s *Scenario) bool // the scenarios in which it has anything to judge; nil: all
	severity        severity
	needsHonestDisk bool // it is owed only until a crash takes back what a disk had called durable
	atRest          bool // it is not owed where a change of the configuration cannot end, see unfinished

	promise promise // set by define
}

// notes say what a rule remembers at which moments.
type notes map[moment]func(r *run, o *observation)

// severity says what follows from a breach, and with that in which order the rules of a moment are judged.
type severity int8

const (
	guard    severity = iota - 1 // the run stops; the other rules of the moment rely on this one
	stop                         // the run stops
	nonFatal                     // the run has failed and goes on: what the sessions see next tells the failure better
	minor                        // the run goes on, and the breach is named only if nothing worse follows
)

// promise is a group of rules, and the name of their file.
type promise string

// moment is a set of the occasions at which rules look. The comments name the fields of the observation
// that are set. server is set too, but for the moments of clients (atAsk, atAnswer to atAudit), atWalk, and the last five.
type moment uint64

const (
	atInput          moment = 1 << iota // a machine is about to take server.input
	atStep                              // it has made a step,
	atSample                            // which is drawn for a look inside (looksInside),
	atUnready                           // outside of a store, or before the process was ever ready,
	atBusy                              // while requests wait or pages are made there,
	atDamage                            // which took a message (run.received) that is drawn to be damaged (damages),
	atOtherEpoch                        // a message of another epoch than is in force, or one that came with a new configuration,
	atReceiveWork                       // a message other than a heartbeat or one of Raft (few are),
	atReceiveBatch                      // namely writes of a replica,
	atReceiveForward                    // a forward,
	atReceiveReply                      // the answer to one,
	atReceiveState                      // or a part of a copy,
	atRecord                            // made records (run.output),
	atReplies                           // answers,
	atSituation                         // met situations,
	atLog                               // wrote lines for the operator,
	atCover                             // changed what the machine covers (server.have is that of before),
	atSend                              // sends messages,
	atSendWork                          // sends such other messages,
	atSendForward                       // among them a forward,
	atSendCopy                          // or a question for a copy, or a part of one
	atTimer                             // the step was one that the machine had asked for
	atMint                              // a client's write got its dot: accepted, minted
	atImport                            // so did a write from a backup, or one that a leaseholder made anew
	atMade                              // so did a version that a step of a deed made
	atCollect                           // a machine dropped a tombstone: minted

	atBoot     // a process was made from what its disk kept
	atRestored // it made its first step
	atNewLife  // it began a new life, as the store had ended the old one
	atExit     // it ends in order
	atKill     // it was killed or has crashed, and the next one starts
	atWipe     // it has lost a disk that others knew of, and the next one starts

	atFounding // the first node forms a store
	atAdopt    // a node put a configuration in force: server.former, server.adopted
	atChange   // that one is newer than all before: before, and shadow.newest
	atEntry    // an entry of the log is applied: before, entry, after; without a server if it is made up
	atReplay   // all entries up to a change were applied: after
	atWalk     // made-up entries have led to a configuration in which nothing is awaited: after

	atAsk        // a client sends a request: number
	atRequest    // a server takes it: number
	atWait       // it has not answered in a step: number
	atPart       // a machine gives its shell a part of a page: number, question, response, waited
	atReply      // a machine answers a client: number, response
	atEnding     // an operation of the workload ends that a server had taken: number; response, unless the client gave up
	atAnswer     // a client gets the answer that it waits for: number, response, token
	atPage       // that answer is a page of keys
	atLateAnswer // a client gets an answer after it has hung up: number, response
	atAudit      // a question of the audit ends: number; response, unless the client gave up

	atOverrun // the run has had more events than its scenario allows
	atHeal    // the faults end
	atSettled // the store has had time to settle, and the audit begins
	atHistory // the run is over, also by a failure
	atEnd     // the run is over, and nothing has failed

	moments = iota
)

// observation is what a rule looks at, beside the run.
type observation struct {
	moment moment
	server *server

	before, after *view.Configuration
	entry         view.Entry
	accepted      *core.Accepted
	minted        *write

	number   int32 // of the operation in run.plan and run.fates
	response *core.Response
	token    *causal.Context // what the token of the response means
	question *wire.Listing
	waited   netsim.Time // since the part was asked for, at most
}

// status is that of the response, zero for none.
func (o *observation) status() wire.Status {
	if o.response == nil {
		return 0
	}
	return o.response.Status
}

// received is the body of the message that the current step has taken, if it is of that kind.
func received[B wire.Body](r *run) (body B, ok bool) {
	if r.received != nil {
		body, ok = r.received.Body.(B)
	}
	return body, ok
}

// sends yields the messages of the current step that have a kind of body.
func sends[B wire.Body](r *run) iter.Seq2[*core.Send, B] {
	return func(yield func(*core.Send, B) bool) {
		for send := range each(r.output.Sends) {
			if body, ok := send.Message.Body.(B); ok && !yield(send, body) {
				return
			}
		}
	}
}

// each yields the addresses of the elements of a slice.
func each[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := 0; i < len(all) && yield(&all[i]); i++ {
		}
	}
}

// answers tells whether a step sends such a body to the sender of the message that it has taken.
func answers[B wire.Body](r *run, such func(B) bool) bool {
	for send, body := range sends[B](r) {
		if send.Message.To == r.received.From && such(body) {
			return true
		}
	}
	return false
}

// rules are all rules, in the order of their definitions. Nothing changes them after the start.
var rules []*rule

// define adds a rule.
func (p promise) define(r rule) *rule {
	r.promise = p
	rules = append(rules, &r)
	return &r
}

// Rule describes a rule for people.
type Rule struct {
	Name     string `json:"name"`
	Promise  string `json:"promise"`
	Spec     int    `json:"spec"`
	Says     string `json:"says"`
	Scenario string `json:"scenario"`
	Lesser   bool   `json:"lesser"`   // a breach is named only if nothing worse follows
	Trusting bool   `json:"trusting"` // not judged after a disk has lied
}

// Rules describes all rules, promise by promise.
func Rules() (all []Rule) {
	for _, r := range rules {
		all = append(all, Rule{r.name, string(r.promise), r.spec, r.says, cmp.Or(r.scenario, "standard"), r.severity == minor, r.needsHonestDisk})
	}
	slices.SortStableFunc(all, func(a, b Rule) int { return strings.Compare(a.Promise, b.Promise) })
	return all
}
