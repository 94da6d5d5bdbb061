package lab

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Verdict is the outcome of a run or a sweep. The zero value is Undecided, which
// is never a pass.
type Verdict uint8

// The verdicts.
const (
	Undecided Verdict = iota
	Holds
	Violated
)

// String is the verdict as in a capsule.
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

// Kind says which judge found a failure. A system may have kinds of its own for
// what its clients saw.
type Kind string

// The kinds of failures.
const (
	KindInvariant       Kind = "invariant"       // a rule that holds after every event was broken
	KindPromise         Kind = "promise"         // something was still owed after the world had healed
	KindCausal          Kind = "causal"          // clients saw what causal consistency forbids
	KindHistory         Kind = "history"         // a judge of one's own refuses what the clients saw
	KindLinearizability Kind = "linearizability" // no order of the operations explains the answers
	KindPanic           Kind = "panic"           // a machine, or the harness, panicked
	KindUndecided       Kind = "undecided"       // a judge could not decide
)

// Failure is why a run did not hold.
type Failure struct {
	Kind        Kind        `json:"kind"`
	Name        string      `json:"name"`        // of the rule
	Guarantee   string      `json:"-"`           // what was promised to clients, in words, where there is a word for it
	Explanation string      `json:"explanation"` // sentences for a person
	At          netsim.Time `json:"-"`           // virtual time; zero for what the whole run shows
	Event       string      `json:"event,omitempty"`
	Operation   int         `json:"-"` // that saw what it must not, counted from 1 in the case; zero: none
	Where       string      `json:"-"` // the node that saw it; "" for none
	Slow        bool        `json:"-"` // each run that shows it takes seconds, so it is not made small
	Plain       bool        `json:"-"` // the first line of the explanation says it all, without the name of a rule
}

// Error makes a failure an error, so that it can stop a world.
func (f *Failure) Error() string { return f.Headline() }

// Rule names what is broken, so that another run can be asked whether it breaks the
// same: the guarantee, the rule, or the panic. Of no failure it is "".
func (f *Failure) Rule() string {
	switch {
	case f == nil:
		return ""
	case f.Guarantee != "":
		return f.Guarantee
	case f.Kind == KindPanic:
		first, _, _ := strings.Cut(f.Explanation, "\n")
		return strings.Join(strings.Fields(strings.Map(notDigit, f.Name+" "+first)), " ") // its figures may change
	}
	return f.Name
}

// notDigit drops digits, what begins a comment in a capsule and what cannot be printed.
func notDigit(c rune) rune {
	if c >= '0' && c <= '9' || c == '#' || c == utf8.RuneError || !unicode.IsPrint(c) {
		return -1
	}
	return c
}

// Sentence tells whether the first line of the explanation says it all, without the
// name of a rule.
func (f *Failure) Sentence() bool {
	return f.Plain || f.Kind != KindInvariant && f.Kind != KindPromise && f.Kind != KindPanic
}

// Headline is the failure in one line.
func (f *Failure) Headline() string {
	first, _, _ := strings.Cut(f.Explanation, "\n")
	if f.Sentence() {
		return first
	}
	return f.Name + ": " + first
}

// Panicked is the failure of a run that ended in a panic.
func Panicked(cause any, stack []byte) *Failure {
	return &Failure{Kind: KindPanic, Name: "panic", Explanation: fmt.Sprintf("%v\n\n%s", cause, stack)}
}

// Result is what a run came to.
type Result struct {
	Seed       uint64
	Scenario   string
	Verdict    Verdict
	Digest     uint64 // equal digests mean equal runs
	Events     uint64
	Operations int                 // of the case
	Answered   int                 // of them, those that got an answer
	Outcomes   []netsim.ProbeCount // of operations, sorted by name: what an answer calls itself by a method Outcome, or Unanswered
	// Conditions say what is the matter at the end with nodes that clients ask, by their method Condition: "s1 has ended, …".
	Conditions []string
	Virtual    netsim.Time          // simulated
	Probes     []netsim.ProbeCount  // the situations that were met, sorted by name
	Failure    *Failure             // nil when the verdict is Holds
	Faults     []netsim.FaultReport // in the order of the schedule
	// Recovery is how long after the end of all faults the last client had the answer to
	// what it had asked before.
	Recovery netsim.Time
	// Ruin is what the faults did beyond what the system promises to survive: of that
	// nothing was asked. "" for nothing.
	Ruin    string
	Story   []Sentence // what happened, in order; only if asked for
	Inside  string     // what was inside where the run stopped; only if asked for
	Details any        // what the system has to add
	Tally   Tally      // for the review of a sweep, see Reviewed
	// Excused says what the judges let pass, and on which fault of the run that rests: a line each.
	Excused []string
}

// Sentence is one event of a story.
type Sentence struct {
	At   netsim.Time
	Text string
	Mark string // what is wrong here; "" nearly everywhere
	// Why is how that came about, as far as the system knows; nil: it does not. Sentences can be compared.
	Why *[]Sentence
}
