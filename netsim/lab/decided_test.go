package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestDecidedByACrash checks that a write acknowledged before its sync becomes a certain failure at the crash, and
// not earlier.
func TestDecidedByACrash(t *testing.T) {
	s, found := hasty(t)
	shrunk, err := Shrink(Record(s, &found), ShrinkOptions{})
	if err != nil {
		t.Fatal(err)
	}
	c := &shrunk.Capsule
	told := Decided(c, 1)
	if len(told) != 1 || told[0].At != c.Faults[0].At || told[0].Text != "decided: 20 of 20 futures fail from here on, 0 from right before" {
		t.Errorf("%+v of\n%s", told, c.Format())
	}
	if again := Decided(c, 3); !cmp.Equal(told, again) {
		t.Errorf("with three workers: %+v", again)
	}
	story := WithDecided(shrunk.Result.Story, told)
	at := slices.Index(story, told[0])
	if len(story) != len(shrunk.Result.Story)+1 || !strings.Contains(story[at-1].Text, "crash") || story[len(story)-1].Mark == "" {
		t.Errorf("%+v", story)
	}
}

func TestDecidedFromTheStart(t *testing.T) {
	p := sums(false)
	p.Eventually = func(*netsim.World[note]) error { return fmt.Errorf("never right") }
	s := system(t, p)
	c := Capsule{System: s, Case: s.Draw(1)}
	if told := Decided(&c, 2); len(told) != 1 || told[0].Text != "decided from the start: 20 of 20 futures without any fault fail" {
		t.Errorf("%+v", told)
	}
	c.System = system(t, sums(false))
	if told := Decided(&c, 2); told != nil {
		t.Errorf("of a run that holds: %+v", told)
	}
}

// TestDecidedByChance tests a failure that depends on the latencies of two simultaneous messages rather than on a
// fault.
func TestDecidedByChance(t *testing.T) {
	p := sums(false)
	p.Clients.Requests, p.Clients.Count, p.Script = 1, 2, "at 10s for 1s pause s1"
	p.History = JudgeFunc(func(h *History) error {
		for _, c := range h.Calls {
			if n, ok := c.Answer.(note); ok && c.Client == 1 && n.Sum == 1 {
				return fmt.Errorf("c2 was first")
			}
		}
		return nil
	})
	s := system(t, p)
	for seed := uint64(1); ; seed++ {
		c := Capsule{System: s, Case: s.Draw(seed)}
		for i := range c.Operations {
			c.Operations[i].At = netsim.Second
		}
		if r := c.Run(nil); r.Failure == nil {
			continue
		}
		told := Decided(&c, 2)
		if len(told) != 2 || told[0].At != netsim.Second || !strings.HasPrefix(told[0].Text, "decided: 20 of 20 futures") || !strings.HasPrefix(told[1].Text, "likely from the start: 1") {
			t.Errorf("%+v", told)
		}
		return
	}
}
