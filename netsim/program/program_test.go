//go:build !js && !wasip1

package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
)

var (
	building sync.Mutex
	programs = map[string]*Program{} // by package and flags
)

// built returns a program from testdata, compiled once for all tests.
func built(t testing.TB, pkg string, flags ...string) *Program {
	t.Helper()
	tier.Long(t)
	building.Lock()
	defer building.Unlock()
	key := fmt.Sprint(pkg, flags)
	if programs[key] == nil {
		wasm, err := wasmbuild.Program(context.Background(), pkg, flags...)
		if err != nil {
			t.Fatal(err)
		}
		if programs[key], err = New(wasm); err != nil {
			t.Fatal(err)
		}
	}
	return programs[key]
}

// testWorld describes a world of tester programs. The node "server count" is named server and has the role count.
type testWorld struct {
	seed    netsim.Seed
	nodes   string // separated by commas
	faults  string
	end     netsim.Time // default: 20 s
	restart netsim.Time
	branch  []netsim.Branch
	over    func(w *netsim.World[Message]) // if set, called with the world after the run
}

// testResult is the outcome of running a testWorld.
type testResult struct {
	digest uint64
	err    error
	trace  []string
}

func runTester(t testing.TB, s testWorld) *testResult {
	t.Helper()
	return runProgram(t, built(t, "./testdata/tester"), s)
}

// runProgram runs a testWorld with p on every node.
func runProgram(t testing.TB, p *Program, s testWorld) *testResult {
	t.Helper()
	var names []string
	var programs []*Program
	for node := range strings.SplitSeq(s.nodes, ", ") {
		name, role, found := strings.Cut(node, " ")
		one := p.With(p.Args...)
		if found {
			one = p.With(role)
		}
		one.Restart = s.restart
		names, programs = append(names, name), append(programs, one)
	}
	faults, err := netsim.ParseSchedule(s.faults, names)
	if err != nil {
		t.Fatal(err)
	}
	r := &testResult{}
	w, err := netsim.New(netsim.Config[Message]{
		Seed: s.seed, Branches: s.branch, Names: names, End: cmp.Or(s.end, 20*netsim.Second), Schedule: faults,
		Network:  netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond, Max: 5 * netsim.Millisecond}},
		Disk:     netsim.DiskModel{Sync: netsim.Range{Min: 2 * netsim.Millisecond, Max: 5 * netsim.Millisecond}},
		Boot:     func(b netsim.Boot[Message]) netsim.Node[Message] { return programs[b.ID].Boot(b) },
		Encode:   func(buf []byte, m Message) []byte { return fmt.Appendf(buf, "%+v", struct{ Message }{m}) },
		Describe: Message.String,
		Trace:    func(line string) { r.trace = append(r.trace, line) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.err = w.Run()
	r.digest = w.Digest()
	if s.over != nil {
		s.over(w)
	}
	return r
}

// printed returns the lines that a node printed.
func (r *testResult) printed(name string) (lines []string) {
	for _, line := range r.trace {
		if _, text, found := strings.Cut(line, " "+name+" | "); found {
			lines = append(lines, text)
		}
	}
	return lines
}

func wantOutput(t *testing.T, r *testResult, name string, want ...string) {
	t.Helper()
	if said := r.printed(name); r.err != nil || !slices.Equal(said, want) {
		t.Errorf("%s said\n%q, want\n%q; %v\n%s", name, said, want, r.err, strings.Join(r.trace[:min(100, len(r.trace))], "\n"))
	}
}

// TestOneSeedOneRun checks determinism. It covers the garbage collector, select and map order, all of which net/http
// uses.
func TestOneSeedOneRun(t *testing.T) {
	digests := map[uint64]bool{}
	for seed := range netsim.Seed(3) {
		s := testWorld{seed: seed, nodes: "server count, a ask, b ask", faults: "at 1s for 1s crash server\nat 3s for 1s partition server | a", end: 6 * netsim.Second}
		first := runTester(t, s)
		for range 2 {
			if again := runTester(t, s); again.digest != first.digest || !slices.Equal(again.trace, first.trace) {
				t.Fatalf("seed %d gives the digests %x and %x", seed, first.digest, again.digest)
			}
		}
		digests[first.digest] = true
	}
	if len(digests) != 3 {
		t.Errorf("3 seeds gave %d digests", len(digests))
	}
}

func TestSeedDecidesTheOrderOfGoroutines(t *testing.T) {
	orders := map[string]bool{}
	for seed := range netsim.Seed(10) {
		orders[strings.Join(runTester(t, testWorld{seed: seed, nodes: "one order"}).printed("one"), " ")] = true
	}
	if len(orders) < 5 {
		t.Errorf("10 seeds gave the orders %v", orders)
	}
}

// TestBranchOfAProcess checks that a branch changes the random choices after it, and not those before it.
func TestBranchOfAProcess(t *testing.T) {
	orders := map[string]bool{}
	for seed := range netsim.Seed(10) {
		s := testWorld{seed: 1, nodes: "one later", branch: []netsim.Branch{{At: 500 * netsim.Millisecond, Seed: seed}}}
		first, again := runTester(t, s), runTester(t, s)
		if first.digest != again.digest || !slices.Equal(first.trace, again.trace) {
			t.Errorf("branch %d gives two runs", seed)
		}
		orders[strings.Join(first.printed("one"), " ")] = true
		s.branch[0].At = 2 * netsim.Second
		if late := runTester(t, s); !slices.Equal(late.printed("one"), runTester(t, testWorld{seed: 1, nodes: "one later"}).printed("one")) {
			t.Errorf("branch %d changes what was before it", seed)
		}
	}
	if len(orders) < 5 {
		t.Errorf("10 branches gave the orders %v", orders)
	}
}

func TestInside(t *testing.T) {
	var inside []string
	runTester(t, testWorld{nodes: "one keeps", end: 500 * netsim.Millisecond, over: func(w *netsim.World[Message]) { inside = w.Node(0).(*Node).Inside() }})
	text := strings.Join(inside, "\n")
	for _, want := range []string{
		"file kept, 3 bytes\n", "file new, 4 bytes\n",
		"not durable: the new file new (directory never synced)\n", "not durable: data written to new (never synced)\n",
		"goroutine 1 waits in main.keeps (main.go:",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	if strings.Contains(text, "durable: the new file kept") || strings.Contains(text, "written to kept") {
		t.Errorf("what was synced is not durable:\n%s", text)
	}
}

// BenchmarkStart measures a process that starts and exits.
func BenchmarkStart(b *testing.B) {
	benchmark(b, testWorld{nodes: "one order"})
}

// BenchmarkRequests measures 300 requests from two clients to one server.
func BenchmarkRequests(b *testing.B) {
	benchmark(b, testWorld{nodes: "server count, a ask, b ask", end: 16 * netsim.Second})
}

// BenchmarkInterrupted measures the same requests with about 36 interruptions.
func BenchmarkInterrupted(b *testing.B) {
	faults := netsim.Swarm{Targets: netsim.FirstNodes(3), Kinds: []netsim.FaultKind{netsim.Interrupt}, Count: 36, End: 15 * netsim.Second, Longest: netsim.Second / 10}.Draw(1)
	benchmark(b, testWorld{nodes: "server count, a ask, b ask", faults: faults.Format([]string{"server", "a", "b"}), end: 16 * netsim.Second})
}

func benchmark(b *testing.B, s testWorld) {
	runTester(b, s) // compiles the program
	for b.Loop() {
		runTester(b, s)
	}
}

// supervisor terminates its process at each message that it sends to itself, and then starts another.
type supervisor struct {
	*Node
	exits int
}

func (s *supervisor) Start(now netsim.Clock, out *netsim.Outbox[Message]) {
	s.Node.Start(now, out)
	out.Send(0, Message{}, 0)
}

func (s *supervisor) Receive(now netsim.Clock, _ netsim.NodeID, _ Message, out *netsim.Outbox[Message]) {
	if s.HasExited() {
		return
	}
	if s.Terminate(now, out); s.HasExited() {
		if s.exits++; s.exits < 3 {
			s.Start(now, out)
		}
	}
}

func TestTerminate(t *testing.T) {
	p, s := built(t, "./testdata/tester").With("signals"), new(supervisor)
	w, err := netsim.New(netsim.Config[Message]{
		Names: []string{"one"}, End: 10 * netsim.Second, Network: netsim.Network{Latency: netsim.Range{Min: netsim.Second, Max: netsim.Second}},
		Boot: func(b netsim.Boot[Message]) netsim.Node[Message] { s.Node = p.Boot(b); return s },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Run(); err != nil || s.exits != 3 || !slices.Equal(s.Output(), []string{"waits", "waits", "waits"}) {
		t.Errorf("%d processes have exited after SIGTERM, want 3; output %q; %v", s.exits, s.Output(), err)
	}
}

func TestProcess(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one signals"}), "one", "waits")
	wantOutput(t, runTester(t, testWorld{nodes: "one spin", end: 90 * netsim.Second}), "one", "heard after 1s")
	wantOutput(t, runTester(t, testWorld{nodes: "one exit", restart: 8 * netsim.Second}), "one", "bye", "bye", "bye")
	for role, want := range map[string][2]string{
		"exit":    {"exit status 3", "one ended with exit status 3; set Program.Restart to restart it\nbye"},
		"panic":   {"exit status 2", "one ended with exit status 2; set Program.Restart to restart it\npanic: oh\n\ngoroutine 1 [running]:\nmain.main"},
		"rule":    {"sums", "one: 1 is not 2"},
		"calls":   {"unsupported", "one ended with exit status 2, probably because it needs a feature that the simulator does not support; the last unsupported call was Mkfifo\npanic: "},
		"kill":    {"exit status 143", "one ended with exit status 143; set Program.Restart to restart it\nsignal: terminated"},
		"dup":     {"unsupported", "one ended with exit status 1, probably because it needs a feature that the simulator does not support\ndup: function not implemented"},
		"forever": {"spins", "one is stuck in a busy loop"},
	} {
		r := runTester(t, testWorld{nodes: "one " + role})
		var f Failure
		if !errors.As(r.err, &f) || f.Rule() != want[0] || !strings.HasPrefix(f.Error(), want[1]) {
			t.Errorf("%s: rule %q, %q", role, f.Rule(), f.Error())
		}
	}
	if said := runTester(t, testWorld{nodes: "one calls"}).printed("one"); said[0] != "true 100 true true" {
		t.Errorf("calls of Linux: %q", said)
	}
	if r := runTester(t, testWorld{nodes: "one rule"}); !slices.Contains(r.trace, "0.000s one probe late") {
		t.Error("a situation that a program reports is no probe")
	}
}

// TestMachine checks the files and environment that programs expect, and that file times survive a crash.
func TestMachine(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one machine", faults: "at 5s for 5s crash one", end: 12 * netsim.Second}), "one",
		"a new file is 0s old", "it can be 1h0m0s old", "0 0 05:30", "its file is 10s old")
}

func TestInvalidModule(t *testing.T) {
	for _, wasm := range []string{"", "\x7fELF and more", "\x00asm\x01\x00\x00\x00\x0b\x7f", "\x00asm\x01\x00\x00\x00\x0b\x02\x01\x00"} {
		if _, err := New([]byte(wasm)); err == nil || !strings.Contains(err.Error(), "netsim/program/build") {
			t.Errorf("%q: %v", wasm, err)
		}
	}
}
