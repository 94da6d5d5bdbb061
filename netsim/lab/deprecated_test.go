package lab

import (
	"reflect"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestFormerNames checks that each deprecated function gives the result of its successor.
func TestFormerNames(t *testing.T) {
	s, found := hasty(t)
	shrunk, err := Shrink(Record(s, &found), ShrinkOptions{Events: 20_000})
	if err != nil {
		t.Fatal(err)
	}
	c, r := shrunk.Capsule, shrunk.Result
	swept := Sweep(t.Context(), s, SweepOptions{First: 1, Last: 5})
	look, _ := ParseLook("5ms+1")
	breakpoint, _ := ParseBreakpoint("5ms+1")
	drawn, _ := Draw(&c)
	point := FindInevitablePoint(&c, 1)
	invalid := Setup[int]{Config: func() netsim.Config[int] { return netsim.Config[int]{} }}
	impossible := []porcupine.Operation{{Input: Access{}, Output: "x"}}
	for name, results := range map[string][2]any{
		"Curve":        {swept.Ground.Curve(), swept.Ground.NewPairsPerBlock()},
		"Decided":      {Decided(&c, 1), point},
		"Differs":      {c.Differs(&Result{}, true), c.DescribeMismatch(&Result{}, true)},
		"Draw":         {drawn, r},
		"Drawn":        {Drawn(s, 1).Name(), s.Name()},
		"FaultInWords": {FaultInWords(&r.Faults[0], s.Cast().Names), DescribeFault(&r.Faults[0], s.Cast().Names)},
		"Panicked":     {Panicked("x", nil), NewPanicFailure("x", nil)},
		"ParseLook":    {look, breakpoint},
		"Play":         {Play(invalid, Options{}), RunSimulation(invalid, Options{})},
		"Search":       {Search(appendLog, impossible, 9), Violated},
		"Sentence":     {r.Failure.Sentence(), true},
		"WithDecided":  {WithDecided(slices.Clone(r.Story), point), WithInevitablePoint(slices.Clone(r.Story), point)},
		"Within":       {swept.Recovery.Within(100), swept.Recovery.Longest},
	} {
		if !reflect.DeepEqual(results[0], results[1]) {
			t.Errorf("%s returns %+v, want %+v", name, results[0], results[1])
		}
	}
}
