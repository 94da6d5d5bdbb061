package lab

import (
	"slices"
	"testing"
)

// knownSystem fails the seeds that are multiples of 3 because of a known defect, and seed 10 for another reason.
type knownSystem struct{ System }

func (knownSystem) Name() string                 { return "known" }
func (knownSystem) Cast() Cast                   { return Cast{} }
func (s knownSystem) Runner() Runner             { return s }
func (knownSystem) Replay(*Case, Options) Result { panic("not used by Sweep") }

func (knownSystem) Run(seed uint64) Result {
	if seed%3 != 0 && seed != 10 {
		return Result{Seed: seed, Verdict: Holds}
	}
	return Result{Seed: seed, Verdict: Violated, Failure: &Failure{Name: "rule", Known: seed != 10}}
}

func TestKnownFailures(t *testing.T) {
	s := Sweep(t.Context(), knownSystem{}, SweepOptions{First: 1, Last: 9, Workers: 2, FirstFailure: true})
	if want := (KnownFailures{{Name: "rule", Seeds: 3, First: 3}}); s.Verdict() != Holds || s.Passed != 6 || len(s.Failures) != 0 || !slices.Equal(s.Known, want) {
		t.Errorf("seeds 1..9: %v with %d passed, failures %v and known failures %v", s.Verdict(), s.Passed, s.Failures, s.Known)
	}
	if s = Sweep(t.Context(), knownSystem{}, SweepOptions{First: 1, Last: 12}); s.Verdict() != Violated || s.Failed != 1 || s.Known.Seeds() != 4 {
		t.Errorf("seeds 1..12: %v with %d failed and known failures %v", s.Verdict(), s.Failed, s.Known)
	}
}
