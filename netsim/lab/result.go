package lab

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Verdict is the outcome of a run, or of the runs of a range of seeds (a sweep). The zero value is Undecided, which is
// never a pass.
type Verdict uint8

// The verdicts.
const (
	Undecided Verdict = iota
	Holds
	Violated
)

// String returns "holds", "violated" or "undecided", as written in a replay file.
func (v Verdict) String() string {
	switch v {
	case Holds:
		return "holds"
	case Violated:
		return "violated"
	case Undecided:
	}
	return "undecided"
}

// Kind identifies the check that found a failure. A system may define its own kinds for history checks.
type Kind string

// The kinds of failures.
const (
	KindInvariant       Kind = "invariant"       // an invariant was violated
	KindPromise         Kind = "promise"         // a liveness check failed after the world had healed
	KindCausal          Kind = "causal"          // the history is not causally consistent
	KindHistory         Kind = "history"         // a custom Judge rejected the history
	KindLinearizability Kind = "linearizability" // no order of the operations explains the responses
	KindPanic           Kind = "panic"           // a machine, or the harness, panicked
	KindUndecided       Kind = "undecided"       // a check could not reach a verdict
)

// Failure describes why a run did not pass.
type Failure struct {
	Kind        Kind        `json:"kind"`
	Name        string      `json:"name"`        // name of the violated rule
	Guarantee   string      `json:"-"`           // the violated client guarantee, if it has a name
	Explanation string      `json:"explanation"` // human-readable text
	At          netsim.Time `json:"-"`           // virtual time; zero if it concerns the whole run
	Event       string      `json:"event,omitempty"`
	Operation   int         `json:"-"` // the offending operation, counted from 1 in the case; zero: none
	Where       string      `json:"-"` // the node that saw the failure; "" for none
	Slow        bool        `json:"-"` // each failing run takes seconds, so it is not shrunk
	Plain       bool        `json:"-"` // the explanation's first line needs no rule name as a prefix
	// Related lists the operations that conflict with Operation, numbered like it, the most important first. It is nil
	// if they are unknown. The linearizability checks fill it in only in a run with Options.Tell. It is a pointer so
	// that Failure stays comparable.
	Related *[]int `json:"-"`

	findRelated *func() []int // computes Related; see relateLater
}

// relateLater defers the search for f.Related until resolveRelated, because most failing runs are never shown.
func (f *Failure) relateLater(find func() []int) { f.findRelated = &find }

// resolveRelated runs the search that relateLater has deferred if it is wanted, and discards it.
func (f *Failure) resolveRelated(wanted bool) {
	find := f.findRelated
	if f.findRelated = nil; find == nil || !wanted {
		return
	}
	defer func() { _ = recover() }() // a model that panics on unknown outcomes must not change the verdict
	related := (*find)()
	f.Related = &related
}

// Error implements error, so that an invariant can return a Failure to end a simulation.
func (f *Failure) Error() string { return f.Headline() }

// Rule returns the name of the violated guarantee, rule or panic, so that the failures of different runs can be
// compared. It returns "" if f is nil.
func (f *Failure) Rule() string {
	switch {
	case f == nil:
		return ""
	case f.Guarantee != "":
		return f.Guarantee
	case f.Kind == KindPanic:
		first, _, _ := strings.Cut(f.Explanation, "\n")
		return strings.Join(strings.Fields(strings.Map(dropDigitOrUnprintable, f.Name+" "+first)), " ") // numbers in the message may vary
	}
	return f.Name
}

// dropDigitOrUnprintable is a mapping function for strings.Map. It drops digits, '#' (which starts a comment in a
// capsule), and unprintable characters.
func dropDigitOrUnprintable(c rune) rune {
	if c >= '0' && c <= '9' || c == '#' || c == utf8.RuneError || !unicode.IsPrint(c) {
		return -1
	}
	return c
}

// IsSelfExplanatory reports whether the first line of f.Explanation can be shown on its own, without the name of the
// violated rule as a prefix.
func (f *Failure) IsSelfExplanatory() bool {
	return f.Plain || f.Kind != KindInvariant && f.Kind != KindPromise && f.Kind != KindPanic
}

// Headline returns a one-line summary of the failure.
func (f *Failure) Headline() string {
	first, _, _ := strings.Cut(f.Explanation, "\n")
	if f.IsSelfExplanatory() {
		return first
	}
	return f.Name + ": " + first
}

// NewPanicFailure returns the failure for a run that ended in a panic.
func NewPanicFailure(cause any, stack []byte) *Failure {
	return &Failure{Kind: KindPanic, Name: "panic", Explanation: fmt.Sprintf("%v\n\n%s", cause, stack)}
}

// Result is the result of a run.
type Result struct {
	Seed       uint64
	Scenario   string
	Verdict    Verdict
	Digest     uint64 // equal digests mean equal runs
	Events     uint64
	Operations int                 // number of operations in the case
	Answered   int                 // operations that got a response
	Outcomes   []netsim.ProbeCount // operations by the response's Outcome method or Unanswered, sorted by name
	// Conditions lists problems that nodes report about themselves at the end of the run, such as "s1 has ended, …".
	// They come from the optional Condition method of each node that serves clients.
	Conditions []string
	Virtual    netsim.Time          // simulated time that the run covered
	Probes     []netsim.ProbeCount  // the probes that were hit, sorted by name
	Failure    *Failure             // nil when the verdict is Holds
	Faults     []netsim.FaultReport // in the order of the schedule
	// Recovery is the time from the end of all faults until the last response to a request that was sent before they
	// ended.
	Recovery netsim.Time
	// Ruin describes damage that exceeded the system's fault tolerance, so that some checks were skipped or replaced. It
	// is "" if there was none.
	Ruin    string
	Story   []TraceEntry // the failure trace; only with Options.Tell
	Inside  string       // the state where the run stopped; only with Options.Look
	Details any          // system-specific data
	Tally   Tally        // counters for checks of a whole sweep; see SweepReviewer
	// Excused lists the checks that were waived in this run because an injected fault justifies it. Each line names the
	// rule and the fault.
	Excused []string
	// Tier is for a system whose runs have different contracts. Its first line describes this run's contract, and
	// the others list the skipped faults.
	Tier []string
}

// TraceEntry is one entry of a failure trace.
type TraceEntry struct {
	At   netsim.Time
	Text string
	Mark string // the violation at this entry; usually ""
	// Why lists the causes of the entry, or is nil if they are unknown. It is a pointer so that TraceEntry stays
	// comparable.
	Why *[]TraceEntry
	// Call is set if the entry describes a client's request.
	Call *TraceCall
	// Change is set if the entry describes a change of a node's state.
	Change *TraceChange
}

// TraceChange is the part of a trace entry that describes a change of a node's state.
type TraceChange struct {
	Node netsim.NodeID
	Text string // such as "term 1→2, vote 1→-1"
}

// TraceCall locates a client's request in a run, so that a picture can highlight it.
type TraceCall struct {
	Client            int // index in Cast.Clients
	Operation         int // as in Failure.Operation
	Invoked, Returned netsim.Time
}
