//go:build !js && !wasip1

// Package foundtest shows what the simulator has found in other people's code. It replays the capsule of a finding, which
// has to fail as before. Then it builds the same program with the change that mends the cause, and wants the capsule
// and some seeds to hold.
//
//	go test ./NAME/simulated                       replays the capsule, and tries the mended code
//	go test ./NAME/simulated -found.seeds=1000     with that many seeds
//	go test ./NAME/simulated -found.search=1000    looks for the failure anew, and writes testdata/found.capsule
package foundtest

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

var (
	seeds  = flag.Uint64("found.seeds", 10, "try this `number` of seeds with the mended code (0: do not build it)")
	search = flag.Uint64("found.search", 0, "look for the failure in this `number` of seeds, and write its capsule")
)

// Finding is a failure of a program in the folder of the test.
type Finding struct {
	// Module is whose code ../fix.patch changes.
	Module string
	// Text is a part of what the failure says.
	Text string
	// Plan is a world with the program.
	Plan func(p *program.Program) lab.Plan[program.Message]
}

const (
	file  = "testdata/found.capsule"
	patch = "../fix.patch"
)

// Check shows the failure, and that the change mends it.
func Check(t *testing.T, f Finding) {
	t.Helper()
	system := f.system(t, programtest.Build(t, "."))
	if *search > 0 {
		f.search(t, system)
	}
	capsule := f.capsule(t, system)
	result := capsule.Run(nil)
	if difference := capsule.Differs(&result, true); difference != "" {
		t.Fatalf("%s shows nothing any more: %s", file, difference)
	}
	if text := result.Failure.Headline(); !strings.Contains(text, f.Text) {
		t.Fatalf("%s fails by something else than %q: %s", file, f.Text, text)
	}
	t.Log(story(&result))

	if *seeds == 0 {
		return
	}
	mended := f.system(t, programtest.Build(t, ".", "-overlay="+overlay(t, f.Module, patch)))
	capsule = f.capsule(t, mended)
	if result := capsule.Run(nil); result.Failure != nil {
		t.Errorf("%s does not help: %s", patch, result.Failure.Headline())
	}
	swept := lab.Sweep(t.Context(), mended, lab.SweepOptions{First: 1, Last: *seeds, Workers: 1, FirstFailure: true})
	for i := range swept.Failures {
		t.Errorf("with %s seed %d fails: %s", patch, swept.Failures[i].Seed, swept.Failures[i].Failure.Headline())
	}
	t.Logf("with %s %d seeds hold", patch, swept.Passed)
}

func (f *Finding) system(t *testing.T, p *program.Program) lab.System {
	t.Helper()
	plan := f.Plan(p)
	plan.Name = "found"
	system, err := lab.New(plan)
	if err != nil {
		t.Fatal(err)
	}
	return system
}

func (f *Finding) capsule(t *testing.T, system lab.System) lab.Capsule {
	t.Helper()
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("there is no %s; -found.search=1000 looks for it", file)
	}
	if err != nil {
		t.Fatal(err)
	}
	capsule, err := lab.ParseCapsule(string(text), func(string) (lab.System, error) { return system, nil })
	if err != nil {
		t.Fatal(err)
	}
	return capsule
}

// search writes the smallest capsule that it can make of the first failure with the text.
func (f *Finding) search(t *testing.T, system lab.System) {
	t.Helper()
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: *search, Workers: 1})
	t.Logf("%d of %d seeds fail", len(swept.Failures), swept.Seeds)
	for i := range swept.Failures {
		r := &swept.Failures[i]
		if !strings.Contains(r.Failure.Headline(), f.Text) {
			t.Logf("seed %d fails otherwise: %s", r.Seed, r.Failure.Headline())
			continue
		}
		capsule := lab.Record(system, r)
		if shrunk, err := lab.Shrink(capsule, lab.ShrinkOptions{Workers: 1, Events: 60 * r.Events}); err == nil {
			capsule = shrunk.Capsule
		}
		capsule.Digest = 0 // another version of Go makes another program
		err := errors.Join(os.MkdirAll("testdata", 0o755), os.WriteFile(file, []byte(capsule.Format()), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatalf("no seed says %q", f.Text)
}

// story is what happened, and what was wrong with it.
func story(r *lab.Result) string {
	var b strings.Builder
	b.WriteString(r.Failure.Headline())
	for _, s := range r.Story {
		b.WriteString("\n  " + s.At.String() + "  " + s.Text)
		if s.Mark != "" {
			b.WriteString("   <- " + s.Mark)
		}
	}
	return b.String()
}

// Power is a world with one machine, two clients that write and read a few keys, and losses of power. Judge, if there
// is one, says what clients must not see.
func Power(judge lab.Judge) func(p *program.Program) lab.Plan[program.Message] {
	return func(p *program.Program) lab.Plan[program.Message] {
		return lab.Plan[program.Message]{
			Nodes:   lab.Nodes("s", 1, p.Boot),
			Clients: lab.Clients[program.Message]{Count: 2, Requests: 20, Next: ask, Answers: program.Answers},
			History: judge,
			Faults:  netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash}, Count: 6, Longest: netsim.Second / 2},
			Heals:   4 * netsim.Second,
			Ends:    6 * netsim.Second,
		}
	}
}

// Later is a world in which the power goes seven seconds after the start. By then the kernel has written the names of
// new files (5 s), and not yet what is in them (30 s), unless somebody has synced them.
func Later(p *program.Program) lab.Plan[program.Message] {
	plan := Power(nil)(p)
	plan.Clients.Requests = 5
	plan.Script = "at 7s for 500ms crash s1"
	plan.Heals, plan.Ends = 8*netsim.Second, 10*netsim.Second
	return plan
}
