package netsimtest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// booth sells tickets with unique numbers. A hasty booth responds before the sale is durable.
type booth struct {
	hasty bool
	last  int
}

// ticket is both the request and the response, which adds the ticket number.
type ticket struct{ Request, Ticket int }

func (b *booth) Start(netsim.Clock, *netsim.Outbox[ticket]) {}
func (b *booth) Wake(netsim.Clock, *netsim.Outbox[ticket])  {}

func (b *booth) Receive(_ netsim.Clock, from netsim.NodeID, t ticket, out *netsim.Outbox[ticket]) {
	b.last++
	known := out.Append(nil)
	if b.hasty {
		known = 0
	}
	out.Probe("ticket.sold")
	out.Send(from, ticket{t.Request, b.last}, known)
}

func ticketPlan(hasty bool) lab.Plan[ticket] {
	return lab.Plan[ticket]{
		Nodes: lab.Nodes("b", 1, func(b netsim.Boot[ticket]) *booth { return &booth{hasty, len(b.Records)} }),
		Clients: lab.Clients[ticket]{
			Count:   2,
			Next:    func(_ *netsim.Stream, _ netsim.NodeID, number int) ticket { return ticket{Request: number + 1} },
			Answers: func(request, t ticket) bool { return t.Request == request.Request },
		},
		Sometimes: []string{"ticket.sold"},
		History: lab.JudgeFunc(func(h *lab.History) error {
			sold := map[int]bool{}
			for _, c := range h.Calls {
				if t, ok := c.Answer.(ticket); ok {
					if sold[t.Ticket] {
						return errors.New("a ticket is sold twice")
					}
					sold[t.Ticket] = true
				}
			}
			return nil
		}),
	}
}

// TestSweepFindsShrinksAndKeeps checks that a failure is explained, is replayed first by later tests, and disappears
// when the bug is fixed.
func TestSweepFindsShrinksAndKeeps(t *testing.T) {
	t.Chdir(t.TempDir())
	first := failureMessage(t, func(t testing.TB) { Sweep(t, 500, ticketPlan(true)) })
	for _, want := range []string{": a ticket is sold twice\n", "shrunk to 1 of ", " faults and ", " of 100 requests:\n", "crashed", "<- violates history", "sends to b1: {Request:", "reproduce: go test -run"} {
		if !strings.Contains(first, want) {
			t.Errorf("%q is missing in\n%s", want, first)
		}
	}
	files, err := filepath.Glob("testdata/netsim/TestOf.a_case-*.capsule")
	if err != nil || len(files) != 1 || !strings.Contains(first, filepath.ToSlash(files[0])) {
		t.Fatalf("kept are %v, %v", files, err)
	}
	if again := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(true)) }); !strings.Contains(again, files[0]+" still fails: a ticket is") {
		t.Errorf("the next test says\n%s", again)
	}
	if now := failureMessage(t, func(t testing.TB) { Sweep(t, 50, ticketPlan(false)) }); now != "" {
		t.Errorf("without the mistake: %s", now)
	}

	number := strings.TrimSuffix(files[0][strings.LastIndex(files[0], "-")+1:], ".capsule")
	set(t, pictureFlag, "x.html")
	drawn := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(true)) })
	if page, err := os.ReadFile("x.html"); err != nil || !strings.Contains(string(page), "a ticket is sold twice") {
		t.Errorf("%d bytes of a picture, %v, after\n%s", len(page), err, drawn)
	}
	set(t, pictureFlag, "")
	set(t, seedFlag, number)
	if again := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(true)) }); again != first {
		t.Errorf("its seed finds\n%s\ninstead of\n%s", again, first)
	}
	set(t, seedFlag, "0")
	_, printed, _ := strings.Cut(first, "-"+capsuleFlag+"=")
	printed, _, _ = strings.Cut(printed, " ")
	set(t, capsuleFlag, printed)
	if again := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(true)) }); !strings.Contains(again, printed+" still fails: a ticket is") {
		t.Errorf("the printed command finds\n%s", again)
	}
	if now := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(false)) }); now != "" {
		t.Errorf("the printed command without the mistake: %s", now)
	}
	set(t, inspectFlag, "ticket.sold")
	if inside := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(true)) }); !strings.Contains(inside, "\nb1, 1 record in its log") || !strings.Contains(inside, "last:1") {
		t.Errorf("inside is\n%s", inside)
	}
	set(t, inspectFlag, "")
	set(t, capsuleFlag, "")
	if err := os.WriteFile(files[0], []byte("capsule 1\nscenario TestOf.a_case\nseeds 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if broken := failureMessage(t, func(t testing.TB) { Sweep(t, 1, ticketPlan(false)) }); !strings.Contains(broken, "line 3 of the capsule") {
		t.Errorf("a capsule that is none: %s", broken)
	}
}

func TestSecondFailureOfSeedKeepsFirstCapsule(t *testing.T) {
	t.Chdir(t.TempDir())
	c := lab.Capsule{System: newSystem(t, ticketPlan(true))}
	for _, c.Rule = range []string{"first", "second", "second"} {
		if _, err := saveCapsule(&c, 1); err != nil {
			t.Fatal(err)
		}
	}
	if files, err := os.ReadDir(capsuleDir); err != nil || len(files) != 2 {
		t.Errorf("got %v and the error %v, want two capsules", files, err)
	}
}

// TestSweepReportsUntestedParts checks that Sweep reports missed probes and ineffective faults.
func TestSweepReportsUntestedParts(t *testing.T) {
	t.Chdir(t.TempDir())
	for want, change := range map[string]func(p *lab.Plan[ticket]){
		"coverage probes never reached: ticket.lost\n  the machines reached ticket.sold": func(p *lab.Plan[ticket]) { p.Sometimes = []string{"ticket.lost"} },
		"never had an effect: when ticket.sol then crash met for 1s\n": func(p *lab.Plan[ticket]) {
			p.Script = "at 3s for 1s crash b1\nwhen ticket.sol then crash met for 1s"
		},
		"the classes are message\n": func(p *lab.Plan[ticket]) { p.Script = "when message.sent:sold then crash met for 1s" },
		"no request got a response": func(p *lab.Plan[ticket]) {
			p.Clients.Answers = func(ticket, ticket) bool { return false }
		},
		"invalid plan": func(p *lab.Plan[ticket]) { p.Nodes = append(p.Nodes, p.Nodes...) },
	} {
		p := ticketPlan(false)
		change(&p)
		if message := failureMessage(t, func(t testing.TB) { Sweep(t, 20, p) }); !strings.Contains(message, want) {
			t.Errorf("%q is missing in\n%s", want, message)
		}
	}
	p := ticketPlan(false)
	p.Clients.Answers = func(ticket, ticket) bool { return false }
	set(t, seedFlag, "1")
	if message := failureMessage(t, func(t testing.TB) { Sweep(t, 20, p) }); !strings.Contains(message, "seed 1 tested nothing: no request got a response") {
		t.Errorf("of a seed alone: %s", message)
	}
}

// TestOrphanedCapsules checks that orphaned or invalid capsules are errors, as is a sweep without seeds.
func TestOrphanedCapsules(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(file, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("some_test.go", "package some\n\nfunc TestOther(t *testing.T) {}\n")
	for _, test := range []struct{ text, want string }{
		{"capsule 1\nscenario TestOther\nseed 1\nexpect holds\nfaults\noperations\n", ""},
		{"capsule 1\nscenario TestRenamed\nseed 1\nexpect holds\nfaults\noperations\n", "belongs to TestRenamed, which no longer exists"},
		{"", "invalid capsule"},
		{"\xff\xfec\x00", "UTF-16"},
	} {
		write("testdata/netsim/x.capsule", test.text)
		message := failureMessage(t, func(t testing.TB) { Sweep(t, 3, ticketPlan(false)) })
		if (test.want == "") != (message == "") || !strings.Contains(message, test.want) {
			t.Errorf("%q: %s", test.text, message)
		}
	}
	if message := failureMessage(t, func(t testing.TB) { Sweep(t, -5, ticketPlan(false)) }); !strings.Contains(message, "must be positive, got -5") {
		t.Errorf("-5 seeds: got %q", message)
	}
}

// TestFreshSeeds runs a sweep that is limited by time.
func TestFreshSeeds(t *testing.T) {
	t.Chdir(t.TempDir())
	set(t, forFlag, "50ms")
	Sweep(t, 1, ticketPlan(false))
}

func TestSeedsAndTraceFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	logOfSweep := func() string {
		r := &recorder{TB: t}
		Sweep(r, 4, ticketPlan(false))
		return strings.Join(r.logs, "\n")
	}
	set(t, seedsFlag, "6")
	if log := logOfSweep(); !strings.Contains(log, "6 seeds") {
		t.Errorf("-netsim.seeds=6 logs:\n%s", log)
	}
	set(t, seedFlag, "92")
	if log := logOfSweep(); strings.Contains(log, " -> b1 ") {
		t.Errorf("messages are logged without -netsim.trace:\n%s", log)
	}
	set(t, traceFlag, "true")
	if log := logOfSweep(); !strings.Contains(log, " -> b1 ") {
		t.Errorf("-netsim.trace logs no message:\n%s", log)
	}
}

// TestRapid draws cases from the same plan.
func TestRapid(t *testing.T) {
	system, err := lab.New(ticketPlan(false))
	if err != nil {
		t.Fatal(err)
	}
	runner := system.Runner()
	rapid.Check(t, func(t *rapid.T) {
		genes := rapid.SliceOfN(rapid.Uint64(), 0, 10)
		c := system.(lab.CaseComposer).Compose(rapid.Uint64().Draw(t, "seed"), genes.Draw(t, "faults"), genes.Draw(t, "requests"))
		if r := runner.Replay(&c, lab.Options{}); r.Verdict != lab.Holds {
			t.Fatal(r.Failure.Headline())
		}
	})
}

func FuzzFair(f *testing.F) { Fuzz(f, ticketPlan(false)) }

func set(t *testing.T, name, value string) {
	old := flag.Lookup(name).Value.String()
	if err := flag.Set(name, value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = flag.Set(name, old) })
}

// recorder is a testing.TB that records its output. Fatal panics.
type recorder struct {
	testing.TB
	logs  []string
	fatal string
}

type failed struct{}

func (r *recorder) Name() string    { return "TestOf/a_case" }
func (r *recorder) Helper()         {}
func (r *recorder) Log(args ...any) { r.logs = append(r.logs, fmt.Sprint(args...)) }
func (r *recorder) Logf(format string, args ...any) {
	r.logs = append(r.logs, fmt.Sprintf(format, args...))
}
func (r *recorder) Fatal(args ...any) { r.fatal = fmt.Sprint(args...); panic(failed{}) }
func (r *recorder) Fatalf(format string, args ...any) {
	r.fatal = fmt.Sprintf(format, args...)
	panic(failed{})
}

// failureMessage runs a test and returns its failure message, or "" if it passes.
func failureMessage(t *testing.T, test func(t testing.TB)) string {
	t.Helper()
	r := &recorder{TB: t}
	func() {
		defer func() {
			if cause := recover(); cause != nil && cause != (failed{}) {
				panic(cause)
			}
		}()
		test(r)
	}()
	return r.fatal
}

// TestSavedFailureOutlivesItsTiming checks that a saved failure still fails the test after an unrelated change.
func TestSavedFailureOutlivesItsTiming(t *testing.T) {
	t.Chdir(t.TempDir())
	unlucky := func(offset uint64) lab.Plan[ticket] {
		p := ticketPlan(false)
		p.Nodes = lab.Nodes("b", 1, func(b netsim.Boot[ticket]) *booth {
			return &booth{hasty: (b.Random+offset)%8 == 0, last: len(b.Records)}
		})
		return p
	}
	if failureMessage(t, func(t testing.TB) { Sweep(t, 500, unlucky(0)) }) == "" {
		t.Fatal("the bug is not found")
	}
	message := failureMessage(t, func(t testing.TB) { Sweep(t, 1, unlucky(1)) })
	if !strings.Contains(message, ".capsule passes, but a similar run fails: a ticket is sold twice") {
		t.Errorf("got %q", message)
	}
}

func TestGeneratorFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	p := ticketPlan(false)
	p.Generator = lab.Sparse
	want := newSystem(t, p).Draw(1)
	set(t, generatorFlag, "sparse")
	if got := newSystem(t, ticketPlan(false)).Draw(1); !reflect.DeepEqual(got, want) {
		t.Error("the flag does not select the sparse generator")
	}
	set(t, generatorFlag, "gentle")
	if message := failureMessage(t, func(t testing.TB) { Sweep(t, 1, p) }); !strings.Contains(message, "must be harsh or sparse") {
		t.Errorf("got %q", message)
	}
}
