package flaky

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachFailureIsReported(t *testing.T) {
	tier.Long(t)
	shareBuilds(t)
	const pkg = "github.com/sequitur-kv/sequitur/internal/try/flaky/testdata/subtests"
	dir := t.TempDir()
	events, junit, accepted := filepath.Join(dir, "events"), filepath.Join(dir, "junit"), filepath.Join(dir, "accepted")
	out := try(t, output.ExitFailed, "-count=150", "-run=Suite", "-jsonfile", events, "-junitfile", junit, pkg)
	contains(t, out, "not tested: TestSuite/tool; the simulator does not support os/exec", "subtests_test.go:18    the test sleeps here", "subtests_test.go:39    called from here")
	last := -1
	for _, want := range []string{"FAIL: TestSuite/broken  fails in every run", "the second job is late", "the first job is late", "FLAKY: TestSuite/slow  fails if a goroutine is delayed by 4"} {
		at := strings.Index(out, want)
		if at <= last {
			t.Errorf("%q is missing, or not in the order of the delays:\n%s", want, out)
		}
		last = at
	}
	contains(t, read(t, events), `"Action":"fail","Package":"`+pkg+`","Test":"TestSuite/slow"`, `"Test":"TestSuite/twice"`)
	contains(t, read(t, junit), `name="TestSuite/twice"`, `name="TestSuite/twice at subtests_test.go:37"`, `name="TestSuite/broken"`)

	var got report
	if err := json.Unmarshal([]byte(try(t, output.ExitOK, "-json", "-native=false", "-count=150", "-skip=Suite", "-accept", "-accepted", accepted, pkg)), &got); err != nil {
		t.Fatal(err)
	}
	contains(t, read(t, accepted), "TestTable/* flaky `t.Error(\"the row is late\")`", "TestOneRow/row_7 flaky", "TestGenerated/* flaky", "TestVictims/alone flaky", "TestVictims/after flaky")
	if n := strings.Count(read(t, accepted), pkg); n != 6 {
		t.Errorf("got %d accepted findings, want 6:\n%s", n, read(t, accepted))
	}
	for _, test := range got.Packages[0].Tests {
		if test.Test == "TestKeys" && fmt.Sprint(test.Finding.MapLoops) != "[{TestKeys subtests_test.go:75}]" {
			t.Errorf("the map loops are %v", test.Finding.MapLoops)
		}
		if test.Test == "TestTable" { // each row has its own replay
			f := test.Failures[3]
			run := strings.Trim(strings.Fields(f.Again[strings.Index(f.Again, "-again "):])[1], "'")
			contains(t, try(t, output.ExitFailed, "-native=false", "-run=Table", "-again", run, pkg), "FLAKY: "+f.Test+"  fails in the replayed run")
		}
	}
	contains(t, try(t, output.ExitFailed, "-native=false", "-count=60", "-run=Table", pkg), "also: TestTable/row_", "and at least 15 more")

	write(t, accepted, pkg+" TestSuite/twice flaky `t.Fatal(\"the first job is late\")`\n")
	out = try(t, output.ExitFailed, "-native=false", "-count=100", "-run=Suite/twice", "-accepted", accepted, pkg)
	contains(t, out, "FLAKY (accepted): TestSuite/twice  fails if a goroutine is delayed by 2", "FLAKY: TestSuite/twice  fails if a goroutine is delayed by 1")
}

func TestAcceptedEntries(t *testing.T) {
	flaky := &failure{Test: "TestA/b#01", Kind: kindFlaky, Assertion: "n := f()" + codeSeparator + `t.Error("#1")`}
	broken := &failure{Test: "TestA/c", Kind: kindBroken}
	name := filepath.Join(t.TempDir(), "accepted")
	for line, want := range map[string][2]bool{
		"p TestA flaky # as in earlier releases": {true, false},
		"p TestA BROKEN":                         {true, true},
		"p TestA race":                           {},
		"q TestA flaky":                          {},
		"p TestA/b flaky `t.Error(\"#1\")` # x":  {true, false},
		`p TestA/* flaky "t.Error(\"#1\")"`:      {true, false},
		"p TestA/b flaky `t.Error(\"#2\")`":      {},
		"p TestA/c flaky `t.Error(\"#1\")`":      {},
		"p TestA flaky `t.Error(\"#1\")`":        {},
		"p TestA/c broken ``":                    {false, true},
	} {
		write(t, name, line+"\r\n")
		file, err := readAccepted(name, false)
		if file.mark("p", &testReport{Failures: []*failure{flaky, broken}}, false); err != nil || [2]bool{flaky.Accepted, broken.Accepted} != want {
			t.Errorf("%s: got %v and %v, %v; want %v", line, flaky.Accepted, broken.Accepted, err, want)
		}
	}
	for _, line := range []string{"p TestA", "p TestA flaky t.Error()", "p TestA flaky `a` `b`", "p TestA/5% flaky"} {
		write(t, name, line)
		if _, err := readAccepted(name, false); err == nil {
			t.Errorf("%q is read without an error", line)
		}
	}
	odd := &testReport{Failures: []*failure{{Test: "TestA/issue_#123,_100%_\"x\"", Kind: kindFlaky, Assertion: "f(`a`)"}}}
	var added acceptedFindings
	added.mark("p", odd, true)
	write(t, name, added.added[0])
	if file, err := readAccepted(name, false); err != nil || !file.accepts("p", odd, odd.Failures[0]) {
		t.Errorf("%s does not accept its own failure: %v", added.added[0], err)
	}
}

func TestAssertionsSurviveEdits(t *testing.T) {
	const source = `package p

func TestA(t *testing.T) {
	err := open()
	if err != nil {
		t.Fatal(err)
	}
	if err := send(); err != nil {
		t.Fatal(err)
	}
	poll(t, func() bool {
		return true
	}, "sent")
	t.Errorf(
		"got %d",
		1,
	)
}
`
	identities := func(text string, shift int) (all []string) {
		root := t.TempDir()
		write(t, filepath.Join(root, "a_test.go"), text)
		sources := newSourceTree(&gotest.Package{Root: root})
		for _, line := range []int{6, 9, 11, 14} {
			all = append(all, sources.identify(&symptom{places: []position{{file: "a_test.go", line: line + shift}}}))
		}
		return all
	}
	want := []string{"err := open() → t.Fatal(err)", "if err := send(); err != nil → t.Fatal(err)", `poll(t, func() bool {…}, "sent")`, `t.Errorf("got %d", 1)`}
	edited := strings.NewReplacer("\terr := open", "\tt.Parallel()\n\n\terr := open", "true", "ready", "\n", "\r\n").Replace(source)
	for shift, text := range map[int]string{0: source, 2: edited} {
		if got := identities(text, shift); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSavedRunsAreKeptByFailure(t *testing.T) {
	failed := func(name string, seed uint64) *failure {
		return &failure{Test: name, Assertion: "t.Fail()", Finding: &gotest.Finding{Run: gotest.Run{Seed: seed}}}
	}
	test := &testReport{Result: gotest.Result{Test: "TestA"}, Failures: []*failure{failed("TestA/a", 1), failed("TestA/b", 2)}}
	saved := withFailingRuns([]savedRun{{test: "TestB", run: gotest.Run{Seed: 9}}}, []*testReport{test})
	test.Failures = []*failure{failed("TestA/b", 3)}
	var seeds []uint64
	for _, s := range withFailingRuns(saved, []*testReport{test}) {
		seeds = append(seeds, s.run.Seed)
	}
	if !slices.Equal(seeds, []uint64{1, 3, 9}) {
		t.Errorf("the saved runs have the seeds %v, want 1, 3 and 9", seeds)
	}
}
