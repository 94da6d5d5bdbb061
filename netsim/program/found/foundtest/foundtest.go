//go:build !js && !wasip1

// Package foundtest replays the capsule of a finding, which must fail as it did when the simulator found it.
//
//	go test -v ./NAME/simulated                    replays the capsule and prints the failure trace
//	go test ./NAME/simulated -found.search=1000    searches for the failure again and rewrites the capsule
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

var search = flag.Uint64("found.search", 0, "search this `number` of seeds for the failure, and write its capsule")

// Finding describes a failure of the program in the test's directory.
type Finding struct {
	// Text is a substring of the failure message.
	Text string
	// Plan returns the simulation that runs the program.
	Plan func(p *program.Program) lab.Plan[program.Message]
}

const file = "testdata/found.capsule"

// Check replays the saved run in testdata/found.capsule, and fails the test unless that run fails as f describes.
func Check(t *testing.T, f Finding) {
	t.Helper()
	system := f.system(t, programtest.Build(t, "."))
	if *search > 0 {
		f.search(t, system)
	}
	capsule := f.capsule(t, system)
	result := capsule.Run(nil)
	if difference := capsule.DescribeMismatch(&result, true); difference != "" {
		t.Fatalf("%s no longer reproduces the failure: %s", file, difference)
	}
	if text := result.Failure.Headline(); !strings.Contains(text, f.Text) {
		t.Fatalf("%s fails with %q, want a message that contains %q", file, text, f.Text)
	}
	t.Log(story(&result))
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
		t.Fatalf("%s does not exist; create it with -found.search=1000", file)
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

// search finds the first seed whose failure contains f.Text, minimizes the run, and saves it as a replay file.
func (f *Finding) search(t *testing.T, system lab.System) {
	t.Helper()
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: *search, Workers: 1})
	t.Logf("%d of %d seeds fail", len(swept.Failures), swept.Seeds)
	for i := range swept.Failures {
		r := &swept.Failures[i]
		if !strings.Contains(r.Failure.Headline(), f.Text) {
			t.Logf("seed %d fails with another message: %s", r.Seed, r.Failure.Headline())
			continue
		}
		capsule := lab.NewCapsule(system, r)
		if shrunk, err := lab.Shrink(capsule, lab.ShrinkOptions{Workers: 1, Events: 60 * r.Events}); err == nil {
			capsule = shrunk.Capsule
		}
		capsule.Digest = 0 // the digest depends on the Go version
		err := errors.Join(os.MkdirAll("testdata", 0o755), os.WriteFile(file, []byte(capsule.Format()), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatalf("no seed fails with %q", f.Text)
}

// story formats the failure message of a run, followed by its failure trace.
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

// Power returns a plan with one server that loses power several times, and two clients that write and read a few
// keys. If judge is not nil, it checks the history of the clients.
func Power(judge lab.Judge) func(p *program.Program) lab.Plan[program.Message] {
	return func(p *program.Program) lab.Plan[program.Message] {
		return lab.Plan[program.Message]{
			Nodes:   lab.Nodes("s", 1, p.Boot),
			Clients: lab.Clients[program.Message]{Count: 2, Requests: 20, Next: nextRequest, Answers: program.Answers},
			History: judge,
			Faults:  netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash}, Count: 6, Longest: netsim.Second / 2},
			Heals:   4 * netsim.Second,
			Ends:    6 * netsim.Second,
		}
	}
}

// Later returns a plan in which the power fails seven seconds after the start. By then the kernel has written the
// names of new files (after 5 s), but not their unsynced contents (after 30 s).
func Later(p *program.Program) lab.Plan[program.Message] {
	plan := Power(nil)(p)
	plan.Clients.Requests = 5
	plan.Script = "at 7s for 500ms crash s1"
	plan.Heals, plan.Ends = 8*netsim.Second, 10*netsim.Second
	return plan
}
