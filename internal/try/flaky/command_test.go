package flaky

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "try-cache-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cacheDir = func() (string, error) { return dir, nil }
	m.Run()
}

// shareBuilds makes the commands of a test build its package only once. They must all use the same source and build
// flags, and their simulated runs get the environment of the first command.
func shareBuilds(t *testing.T) {
	var suite *gotest.Suite
	var binary *gotest.NativeBinary
	dir := t.TempDir()
	buildSuite = func(ctx context.Context, p gotest.Package, flags ...string) (_ *gotest.Suite, err error) {
		if suite == nil {
			suite, err = gotest.Build(ctx, p, flags...)
		}
		return suite, err
	}
	buildNative = func(ctx context.Context, p gotest.Package, _ string, flags ...string) (_ *gotest.NativeBinary, err error) {
		if binary == nil {
			binary, err = gotest.BuildNative(ctx, p, dir, flags...)
		}
		return binary, err
	}
	t.Cleanup(func() { buildSuite, buildNative = gotest.Build, gotest.BuildNative })
}

// try runs the command, checks its exit code, and returns its output, followed by its error.
func try(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out strings.Builder
	secrets := &secret.Set{}
	code, err := Run(t.Context(), args, Host{
		Stdout: output.NewWriter(&out, secrets), Stderr: output.NewWriter(io.Discard, secrets), Secrets: secrets,
		CollectSecrets: func(string) {},
		StartProgress:  func(string) (func(string, ...any), func()) { return func(string, ...any) {}, func() {} },
	})
	if err != nil {
		out.WriteString(err.Error())
	}
	if code != want {
		t.Errorf("%q: exit code %d, want %d\n%s", args, code, want, &out)
	}
	return out.String()
}

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	if missing := slices.DeleteFunc(want, func(w string) bool { return strings.Contains(text, w) }); len(missing) > 0 {
		t.Errorf("%q is missing in:\n%s", missing, text)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestAgain(t *testing.T) {
	for _, text := range []string{"7", "1,56:1.02ms", "2,2026-12-31T23:59:59.99Z", "3,5:1s,9:2µs", "4,2026-12-28,TZ=Asia/Tokyo,tests=TestB+TestA,7:1ms",
		"1,only=TestA/a%2Cb%2301,skip=TestA/c=d,pace=97µs,5:1ms"} {
		if run, err := parseRun(text); err != nil || formatRun(run) != text {
			t.Errorf("%q is read as %+v, %v", text, run, err)
		}
	}
	for _, text := range []string{"", "x", "1,", "1,5", "1,0:1s", "1,5:-1s", "1,5:1", "1,TZ=", "1,tests=", "1,only=", "1,skip=%", "1,pace=0s"} {
		if _, err := parseRun(text); err == nil {
			t.Errorf("%q passes", text)
		}
	}
}

func TestFlags(t *testing.T) {
	var o options
	err := o.parse(append(inheritedFlags("-short -trimpath -race -timeout=1s"), "./a", "-run", "TestX", "./b", "-count=1", "-timeout=1h", "-mod=vendor", "-args", "-x"), io.Discard)
	got := fmt.Sprint(o.patterns, o.runs, o.testFlags(o.race), o.packageAndArgs(o.run))
	if want := "[./a ./b] 0 [-mod=vendor -race=true -short=true -timeout=1h0m0s] [TestX -args -x]"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	for _, args := range [][]string{
		{"-bench", "."}, {"-for", "0s"}, {"-timeout", "-1s"}, {"-again", "x"}, {"-skip", "a/("}, {"-shuffle", "yes"}, {"-p", "0"},
		{"-from", "doc.go"}, {"-accepted", "doc.go"}, {"-accepted", "missing"}, {"-schema", "a.sql"},
	} {
		contains(t, try(t, output.ExitError, args...), args[0])
	}
	log := filepath.Join(t.TempDir(), "log")
	write(t, log, `{"Action":"fail","Package":"-tags=x"}`)
	contains(t, try(t, output.ExitError, "-from", log), `malformed import path "-tags=x"`)
}

func TestVerdicts(t *testing.T) {
	tier.Long(t)
	shareBuilds(t)
	t.Setenv("GOMAXPROCS", "2")
	t.Setenv("VERDICTS_COLOR", "blue")
	t.Setenv("VERDICTS_TODAY", time.Now().UTC().Format(time.DateOnly))
	dir := t.TempDir()
	events, junit, accepted := filepath.Join(dir, "events"), filepath.Join(dir, "junit"), filepath.Join(dir, "accepted")
	common := []string{"-count=30", "-p=1", "-skip=Excluded", "./testdata/verdicts", "-args", "-greeting=hello"}
	out := try(t, output.ExitFailed, append([]string{"-v", "-jsonfile", events, "-junitfile", junit}, common...)...)
	// The first of these two explains their common cause.
	first := "TestStart"
	if strings.Index(out, "FLAKY: TestStartToo ") < strings.Index(out, "FLAKY: TestStart ") {
		first = "TestStartToo"
	}
	contains(t, out,
		"--- ok: TestSettings", "--- ok: TestMisleadingOutput", "--- LEAK: TestLeaks",
		"--- FAIL: TestBroken  fails in every run", "--- FAIL: TestFailsOnlyNatively  fails with go test",
		"--- FLAKY: TestStart  fails if a goroutine is delayed by 5.", "--- FLAKY: TestStartToo  fails if a goroutine is delayed by 5.", "same cause as "+first+"\n",
		"--- FLAKY: TestVictim  fails after TestPolluter, and passes alone",
		"--- NOT TESTED: TestSkips\n    skipped: ", "--- NOT TESTED: TestNativeOnly\n    missing",
		"--- NOT TESTED: TestFailsOnlySimulated\n    the simulator does not support os/exec", "--- NOT TESTED: TestMostlyFailsSimulated\n    passes with go test",
		"--- ok: TestTimeoutGuard", "--- FLAKY: TestFlakyAndBroken  fails if a goroutine is delayed by 10", "--- FAIL: TestFlakyAndBroken  fails with go test",
		"--- FLAKY: TestNeedsProcessors  fails if its goroutines share", "16 tests: 4 ok, 1 ok with a leak, 3 FAIL, 4 FLAKY, 4 not tested")

	contains(t, try(t, output.ExitUndecided, "-native=false", "-count=9", "-run=OnlySimulated|Victim", "./testdata/verdicts"), "1 ok, 1 not tested")
	contains(t, try(t, output.ExitFailed, "-count=9", "-run=Excluded|Polluter", "-shuffle=off", "./testdata/verdicts"), "FAIL: TestMain  go test timed out", "2 ok, 1 FAIL")

	t.Run("overlay", func(t *testing.T) {
		_, rest, _ := strings.Cut(out[max(0, strings.Index(out, "FLAKY: "+first+" ")):], "natively: ")
		line, _, _ := strings.Cut(rest, "\n")
		var text []byte
		for i := 0; i < 3 && !bytes.Contains(text, []byte("FAIL")); i++ { // a busy machine can delay the test as well
			text, _ = exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
		}
		contains(t, string(text), "not started")
	})
	t.Run("junit", func(t *testing.T) {
		var document junitReport
		text, err := os.ReadFile(junit)
		if err := cmp.Or(err, xml.Unmarshal(text, &document)); err != nil {
			t.Fatal(err)
		}
		if s := document.Suites[0]; s.Tests != 18 || s.Failures != 9 || s.Skipped != 4 {
			t.Errorf("got %d tests, %d failures, %d skipped; want 18, 9, 4", s.Tests, s.Failures, s.Skipped)
		}
		contains(t, string(text), `&lt;\x1b[2J&gt;`)
	})
	t.Run("from and accept", func(t *testing.T) {
		out := try(t, output.ExitOK, append([]string{"-from", events, "-run=TestBroken|Victim|Polluter", "-accept", "-accepted", accepted}, common...)...)
		contains(t, out, "FAIL (accepted): TestBroken", "FLAKY (accepted): TestVictim  fails after TestPolluter", "2 tests: 2 accepted")
		const pkg = "github.com/sequitur-kv/sequitur/internal/try/flaky/testdata/verdicts"
		file, err := readAccepted(accepted, false)
		accepts := func(kind string) bool {
			return file.accepts(pkg, &testReport{}, &failure{Test: "TestVictim", Kind: kind, Assertion: `t.Error("polluted")`})
		}
		if err != nil || !accepts(kindFlaky) || accepts(kindBroken) {
			t.Errorf("want TestVictim accepted only as flaky, got %q, %v", file.text, err)
		}
	})
}

func TestNativeRepetition(t *testing.T) {
	tier.Long(t)
	defer func(old time.Duration) { minNativeTime = old }(minNativeTime)
	minNativeTime = time.Hour // only the number of runs ends a repetition
	shareBuilds(t)
	t.Setenv("REPEATED_DIR", t.TempDir())
	contains(t, try(t, output.ExitFailed, "-repeat-all", "-run=RareCrash|RarePass", "-count=20", "-for=24h", "./testdata/repeated"),
		"--- FLAKY: TestRareCrash  fails in some runs of go test\n    panic: rare crash", "not tested in the simulator: skipped",
		"--- FLAKY: TestRarePass  fails in some runs of go test, and in every simulated run")
	contains(t, try(t, output.ExitFailed, "-v", "-skip=RareCrash|RarePass", "-count=20", "-for=24h", "./testdata/repeated"),
		"--- FLAKY: TestRareFailure  fails in some runs of go test\n", "rare failure\n    no cause found",
		"--- FLAKY: TestRareInLoop  fails in some runs of go test\n",
		"--- ok: TestRefusesCount  20 runs; starts no goroutine\n    fails with go test -count=2: ",
		"--- ok: TestOncePerProcess  20 runs; starts no goroutine\n    fails with go test -count=2: ",
		"--- ok: TestOncePerComputer", "cannot be repeated natively",
		"--- FLAKY: TestVictim  fails after TestFlakyPolluter", "7 tests: 3 ok, 4 FLAKY")
}

// TestHiddenFailures checks failures that do not belong to the test under which go test reports them, or to any test.
func TestHiddenFailures(t *testing.T) {
	tier.Long(t)
	defer func(old time.Duration) { minNativeTime = old }(minNativeTime)
	minNativeTime = time.Hour
	shareBuilds(t)
	accepted := filepath.Join(t.TempDir(), "accepted")
	const pkg = "github.com/sequitur-kv/sequitur/internal/try/flaky/testdata/hidden"
	write(t, accepted, pkg+" TestKnown broken\n"+pkg+" TestVictim flaky\n")
	for _, test := range []struct {
		run  string
		code int
		want []string
	}{
		{"RareTeardown", output.ExitFailed, []string{"FLAKY: TestMain  fails in some runs of go test\n    teardown failed"}},
		{"Known|BreaksTeardown", output.ExitFailed, []string{"FAIL (accepted): TestKnown", "FAIL: TestMain  go test fails outside of any test\n    teardown failed"}},
		{"Known|Polluter", output.ExitOK, []string{"2 tests: 1 ok, 1 accepted"}},
		{"Polluter|Victim", output.ExitFailed, []string{"FAIL: TestVictim  fails after TestPolluter"}},
		{"Guilty|Innocent", output.ExitFailed, []string{"FLAKY: TestGuilty  failed with go test", "ok: TestInnocent"}},
		{"Subtests", output.ExitOK, []string{"NOT TESTED: TestNoSubtests\n    go test passes 2 subtests, but the simulator only 0", "but the simulator only 1\n", "1 ok, 1 not tested"}},
	} {
		t.Setenv("HIDDEN_DIR", t.TempDir())
		contains(t, try(t, test.code, "-v", "-count=10", "-for=24h", "-accepted", accepted, "-run", test.run, pkg), test.want...)
	}
}

func TestRaceAndFailFast(t *testing.T) {
	tier.Long(t)
	out := try(t, output.ExitFailed, "-json", "-race", "-native=false", "-failfast", "-count=10", "-run=Racy", "./testdata/hidden", "./testdata/verdicts")
	var got report
	if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Packages) != 1 || got.Packages[0].Tests[0].Failures[0].Kind != kindRace {
		t.Errorf("want a race in the first package, and no second one; got %v\n%s", err, out)
	}
	contains(t, out, `"verdict": "violated"`, `"compiled_in_seconds": `, `"test": "TestRacy"`, `"race": true`)
}

func TestMessagesAreNotMisread(t *testing.T) {
	const quoted = "a_test.go:12: race detected during execution, and panic: test timed out after 1s"
	if isRace(quoted) || isTimeout(quoted) || !isRace("x\ntesting.go:1712: race detected during execution of test") {
		t.Error("a message of a test must not pass for one of package testing")
	}
	if mentionsFailure(quoted, &gotest.Outcome{Message: "a_test.go:1: x"}) || !mentionsFailure(quoted, &gotest.Outcome{Message: "a_test.go:12: x"}) {
		t.Error("line 12 must match only line 12")
	}
	if !mentionsFailure("got \uFFFD", &gotest.Outcome{Message: "\xff"}) {
		t.Error("invalid UTF-8 must match its replacement in the log")
	}
}

func TestPackageThatBuildsOnlyNatively(t *testing.T) {
	tier.Long(t)
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module native\n\ngo 1.26\n")
	write(t, "a.go", "package native\n\nimport \"runtime\"\n\nvar _ = map[string]int{runtime.GOARCH: 0, \"wasm\": 1}\n")
	write(t, "a_test.go", "package native\n\nimport \"testing\"\n\nfunc TestA(*testing.T) {}\n")
	contains(t, try(t, output.ExitError, "-count=2"), "NOT TESTED: TestA", "duplicate key", "after -accept")
	contains(t, try(t, output.ExitUndecided, "-count=2", "-accept"), "added 1 finding")
	contains(t, try(t, output.ExitError, "-native=false"), "duplicate key") // nothing shows that it builds at all
	write(t, "plain/a_test.go", "package plain\n\nimport \"testing\"\n\nfunc TestB(*testing.T) {}\n")
	contains(t, try(t, output.ExitOK, "-count=2", "./..."), "?  native  (cached)\n", "2 tests: 1 ok, 1 not tested")
	write(t, ".try-accepted", "native TestMain broken\n")
	contains(t, try(t, output.ExitError, "-count=2", "./..."), "FAIL  native  (cached)\n")
}

func TestExitCode(t *testing.T) {
	ok, skipped := &testReport{Status: statusOK}, &testReport{Status: statusNotTested}
	untried := &testReport{Status: statusNotTested, Result: gotest.Result{Verdict: gotest.Untried}}
	for i, test := range []struct {
		tests []*testReport
		want  int
	}{
		{[]*testReport{ok, skipped}, output.ExitOK},
		{[]*testReport{skipped}, output.ExitUndecided},
		{[]*testReport{ok, untried}, output.ExitUndecided},
		{[]*testReport{untried, {Status: statusFlaky, Failures: []*failure{{}}}}, output.ExitFailed},
		{[]*testReport{{Status: statusFlaky, Failures: []*failure{{Accepted: true}}}}, output.ExitOK},
		{[]*testReport{{Status: statusFlaky, Failures: []*failure{{Accepted: true}, {}}}}, output.ExitFailed},
		{[]*testReport{ok, {Status: statusFlaky, Failures: []*failure{{Logged: notReproduced}}}}, output.ExitFailed},
	} {
		c := command{report: report{Packages: []*packageReport{{Tests: test.tests}}}}
		if got := c.exitCode(); got != test.want {
			t.Errorf("case %d: exit code %d, want %d", i, got, test.want)
		}
	}
}

// TestSince makes one change at a time in a repository that is reached through a symbolic link.
func TestSince(t *testing.T) {
	tier.Long(t)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)
	shell := func(script string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	const tests = "package a\n\nimport \"testing\"\n\nfunc TestOne(t *testing.T) {\n}\n\nfunc TestTwo(t *testing.T) {\n}\n"
	for name, text := range map[string]string{
		"go.mod": "module m\n", "a/a.go": "package a\n\nimport _ \"m/b\"\n", "a/a_test.go": tests, "a/testdata/in.bin": "\x00\x01",
		"b/b.go": "package b\n\nimport _ \"m/c\"\n", "c/c.go": "package c\n", "a/unused/u.go": "package unused\n", "shared/in.md": "",
		"a/files_test.go": "package a\n\nvar files = []string{\"../b/fixture.json\", \"unused/%s.md\", \"testdata\"}\n",
		"b/embed.go":      "package b\n\nimport _ \"embed\"\n\n//go:embed *.html\nvar page string\nvar dir, config = \"file:///db/migrations\", \"settings\"\n",
		"b/page.html":     "",
	} {
		write(t, name, text)
	}
	shell("ln -s ../../shared a/testdata/shared; git init -q; git config user.name x; git config user.email x@example.com; git add .; git commit -qm first; git branch base")
	p := gotest.Package{ImportPath: "m/a", Dir: filepath.Join(link, "a"), Files: []string{"a_test.go", "new_test.go"}}
	for _, change := range [][2]string{
		{"echo >>a/unused/u.go; echo package b >b/b_test.go; echo >README.md", "false"},
		{"mkdir -p .github c/testdata; echo >.github/ci.yml; echo >a/NOTES.txt; echo >b/other.json; echo >c/testdata/x", "false"},
		{"git checkout -q base; echo >>c/c.go; git commit -qam other; git checkout -q -", "false"},
		{"echo >>b/page.html", "true"},
		{"mkdir -p db/migrations; echo >db/migrations/1.sql", "true"},
		{"echo >settings.yaml", "true"},
		{"echo var x int >>a/a_test.go", "true"},
		{"echo package a >a/new_test.go", "true"},
		{"echo >>a/testdata/in.bin", "true"},
		{"rm a/a.go", "true"},
		{"echo >>c/c.go", "true"},
		{"echo >>shared/in.md", "true"},
		{"echo >b/fixture.json", "true"},
		{"echo >a/unused/case.md", "true"},
		{"echo >>go.mod", "true"},
		{"echo >>c/c.go; git commit -qam own", "true"},
	} {
		shell("git reset -q --hard; git clean -qfd; " + change[0])
		graph, graphErr := loadGraph(t.Context(), []string{"./a"})
		changes, err := changesSince(t.Context(), "base", graph)
		if err := cmp.Or(graphErr, err); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(changes.affects(&p, nil)); got != change[1] {
			t.Errorf("%s: got %s, want %s", change[0], got, change[1])
		}
	}
	graph, err := loadGraph(t.Context(), []string{"./a"})
	submodule := changeSet{files: []string{filepath.Join(realPath(link), "c")}, graph: graph, names: map[string][]fileName{}}
	if err != nil || !submodule.affects(&p, nil) || !submodule.changesInputs(gotest.Inputs{Files: []string{filepath.Join(link, "c", "data")}}) {
		t.Errorf("a new commit of a submodule must change the packages and files in it; error: %v", err)
	}
	recorded := changeSet{files: []string{filepath.Join(realPath(link), "c", "gone")}}
	for want, in := range map[bool]gotest.Inputs{true: {Files: []string{filepath.Join(link, "c", "gone")}}, false: {Listings: []string{link}}} {
		if recorded.changesInputs(in) != want {
			t.Errorf("changesInputs(%v) = %t", in, !want)
		}
	}
	contains(t, try(t, output.ExitError, "-since", "nothing", "./a"), "-since: ")
	contains(t, try(t, output.ExitError, "-since=--output=x", "./a"), "-since: ")
	shell("git reset -q --hard; git clean -qfd")
	contains(t, try(t, output.ExitOK, "-since", "HEAD", "./a"), "no test has changed")
	contains(t, try(t, output.ExitUndecided, "-since", "HEAD", "./c/..."), "no test ran")
}

// TestFailureIsKept checks that a saved failure fails again, and passes once it is fixed.
func TestFailureIsKept(t *testing.T) {
	tier.Long(t)
	t.Chdir(t.TempDir())
	const check = "\tselect {\n\tcase <-done:\n\tdefault:\n\t\tt.Error(\"not done\")\n\t}\n"
	const late = "package late\n\nimport (\n\t\"testing\"\n\t\"time\"\n)\n\nfunc TestLateOne(t *testing.T) {\n\tdone := make(chan bool, 1)\n\tgo func() { done <- true }()\n\ttime.Sleep(time.Millisecond)\n" + check + "}\n"
	write(t, "go.mod", "module late\n\ngo 1.26\n")
	write(t, "some_test.go", late)
	contains(t, try(t, output.ExitFailed, "-keep", "-native=false"), "TestLateOne  fails if a goroutine is delayed by 1", "some_test.go:10", "some_test.go:15: not done", savedRunsFile)
	contains(t, try(t, output.ExitFailed, "-kept", "-native=false"), "in the replayed run", "some_test.go:15: not done")
	if out, err := exec.Command("go", "vet", ".").CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", replayTestFile, err, out)
	}
	write(t, "some_test.go", strings.Replace(late, check, "\t<-done\n", 1))
	contains(t, try(t, output.ExitOK, "-kept", "-count=50"), "ok  late  1 test")
}

func TestKeptSchemaIsRelativeToPackage(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	write(t, "store/a_test.go", "package store\n")
	c := command{Host: Host{Secrets: &secret.Set{}}}
	if err := c.parse([]string{"-json", "-real", "postgres", "-schema", "db/schema.sql"}, io.Discard); err != nil {
		t.Fatal(err)
	}
	p := &gotest.Package{Dir: filepath.Join(root, "store"), Files: []string{"a_test.go"}}
	if err := c.saveFailingRuns(p, []*testReport{{Result: gotest.Result{Test: "TestA"}, Failures: []*failure{{Finding: &gotest.Finding{}}}}}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(p.Dir, replayTestFile))
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(text), `"-real", "postgres", "-schema", "../db/schema.sql"`)
}
