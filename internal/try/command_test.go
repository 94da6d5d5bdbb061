package try

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// TestMain makes the tests share their builds, so they must not run in parallel or change a program that has been built.
// Program.HasOpenedFileForWriting is shared too: a test of a service that keeps nothing needs a program that never
// writes a file.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // as in cmd/try
	build, built := buildProgram, map[string]*program.Program{}
	buildProgram = func(ctx context.Context, step *progressLine, pkg string, flags []string) (*program.Program, error) {
		dir, err := filepath.Abs(pkg)
		key := fmt.Sprint(dir, flags)
		if err == nil && built[key] == nil {
			built[key], err = build(ctx, step, pkg, flags)
		}
		return built[key], err
	}
	m.Run()
}

// try runs the command and returns its exit code and what it printed. It raises the time limit for a service, so
// that the number of runs does not depend on the speed of the machine.
func try(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	tier.Long(t)
	if args[0] != "init" && args[0] != "test" {
		args = append([]string{"--for", "1h"}, args...)
	}
	var out, progress bytes.Buffer
	code = Run(context.Background(), args, &out, &progress)
	return code, out.String(), progress.String()
}

// skipShrinking is for tests that check only verdicts, and no failure trace.
func skipShrinking(t *testing.T) {
	runs := shrinkRuns
	shrinkRuns = 1
	t.Cleanup(func() { shrinkRuns = runs })
}

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("%q is missing in:\n%s", w, text)
		}
	}
}

// TestLossy checks that try finds a missing sync without being given any requests.
func TestLossy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lossy_test.go")
	code, out, _ := try(t, "--seeds", "10", "--faults", "none,power", "--write-test", file, "./testdata/lossy")
	if code != output.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "PUT /value $value   200   writes", "GET /value   200   returns the written value", "answered and then lost: GET /value lacks",
		"no faults                holds", "s1 crashed", "--faults power --seed")
	test, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(test), "func TestTry(t *testing.T)", `"--seeds", "10", "--faults", "none,power", "./testdata/lossy"`)
}

// TestKept checks that a correct service passes, and checks the JSON report.
func TestKept(t *testing.T) {
	code, out, _ := try(t, "--json", "--seeds", "5", "--faults", "power", "./testdata/kept", "-listen", ":3000")
	if code != output.ExitOK {
		t.Errorf("exit code %d", code)
	}
	var r serviceReport
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in:\n%s", err, out)
	}
	if r.Verdict != "holds" || r.Port != 3000 || len(r.Tried) != 1 || r.Tried[0].Runs != 5 || r.Answers["201"] < 100 {
		t.Errorf("%+v", r)
	}
	if len(r.Requests) != 2 || r.Requests[0].Meaning != "adds" {
		t.Errorf("%+v", r.Requests)
	}
}

// TestTodo checks that there is no false positive for items that are updated at their own URLs, and that try explores
// the paths below a subtree route.
func TestTodo(t *testing.T) {
	code, out, _ := try(t, "--seeds", "5", "--faults", "none", "./testdata/todo")
	if code != output.ExitOK {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, `POST /todos {"title":"$value"}   201   adds`, "PUT /notes/1 $value   200   writes", "not read back: it overwrites the values of POST /todos")
	for _, wrong := range []string{" /json", "POST /notes/1", "PATCH", "not asked"} {
		if strings.Contains(out, wrong) {
			t.Errorf("%q is in:\n%s", wrong, out)
		}
	}
}

// TestOrders checks that clients follow the IDs in responses, and that they log in.
func TestOrders(t *testing.T) {
	code, out, _ := try(t, "--seeds", "5", "--faults", "none", "./testdata/orders")
	if code != output.ExitOK {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, `POST /orders {"item":"$value","email":"$value@example.com"}   200   writes`, `PUT /orders/$order_id {"item":`, "GET /orders/$order_id   200   returns the written value")
	code, out, _ = try(t, "--seeds", "5", "--faults", "none", "-r", `POST /orders {"item":"$value"}`, "-r", `PUT /orders/$id {"item":"$value"}`,
		"-r", "GET /orders/$id", "-r", "GET /orders", "./testdata/orders", "listed")
	if code != output.ExitOK || strings.Contains(out, "not read back") {
		t.Errorf("exit code %d, or the request that creates orders was skipped:\n%s", code, out)
	}
	contains(t, tryExpecting(t, output.ExitUndecided, "--name", "c", "./testdata/orders"), "the node name c is reserved")
	code, out, _ = try(t, "./testdata/orders", "closed")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "the service requires authentication; for example", "401 Unauthorized", "--login")
	code, out, _ = try(t, "--seeds", "2", "--faults", "none", "--login", "POST /login", "./testdata/orders", "closed")
	if code != output.ExitOK {
		t.Errorf("with a login the exit code is %d:\n%s", code, out)
	}
	const token = `curl -H "Authorization: Bearer $token" `
	code, out, _ = try(t, "--seeds", "5", "--faults", "none,restart", "-r", "POST /login", "-r", token+`-d '{"item":"x"}' localhost/orders`, "-r", token+"localhost/orders/$id",
		"./testdata/orders", "closed")
	if code != output.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "no faults                holds", "process restarts         the service writes no files")
}

// TestDown checks the quoted response and the advice for a service that rejects every request.
func TestDown(t *testing.T) {
	for status, want := range map[string][]string{
		"503": {"503 Service Unavailable no database", "--request", "--with"},
		"405": {"rejects the requests derived from its source", "405 Method Not Allowed", "--request", "--requests FILE", "--help"},
		"501": {"rejects the requests derived from its source", "501 Not Implemented", "--request", "--requests FILE", "--help"},
	} {
		code, out, _ := try(t, "./testdata/todo", status)
		if code != output.ExitUndecided {
			t.Errorf("exit code %d", code)
		}
		contains(t, out, want...)
	}
	code, out, _ := try(t, "--seeds", "5", "--faults", "none", "-r", "PUT /notes/1 $value", "./testdata/todo", "501")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "100 % of the requests were rejected or failed, so much was not tested; correct them with --request")
}

// TestMemory checks that a service that writes no file is reported once as persisting nothing, without a trace.
func TestMemory(t *testing.T) {
	code, out, _ := try(t, "--seeds", "5", "--faults", "restart,power,disk", "-r", "PUT /notes/1 $value", "-r", "GET /notes/1", "./testdata/todo")
	if code != output.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "process restarts         the service writes no files", "--faults none,network,time,goroutines", "slow and full disks      holds")
	for _, wrong := range []string{"power failures", "answered and then lost", "s1 was stopped"} {
		if strings.Contains(out, wrong) {
			t.Errorf("%q is in:\n%s", wrong, out)
		}
	}
}

// TestStart checks the advice for a program that exits at once, and for one that listens on a random port.
func TestStart(t *testing.T) {
	_, out, _ := try(t, "./testdata/start")
	contains(t, out, "the arguments --listen=:8080", "at port 8080")
	code, out, _ := try(t, "./testdata/start", "nowhere")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "start: which address?", "-listen", "arguments (after ./testdata/start)", "--env NAME=VALUE")
	code, out, _ = try(t, "./testdata/start", "-listen", ":0")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "on a different port after a restart", "--env PORT=8080")
}

// TestForgetful checks a storage program that does not serve HTTP.
func TestForgetful(t *testing.T) {
	file := filepath.Join(t.TempDir(), "x_test.go")
	code, out, _ := try(t, "--seeds", "10", "--write-test", file, "./testdata/forgetful")
	if code != output.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "package keep committed", "process restarts         holds", "was committed as value", "keep.checked ×")
	test, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(test), `"./testdata/forgetful"`)
}

func TestUsageErrors(t *testing.T) {
	t.Chdir("../../cmd/try") // a directory with exactly one main package
	for _, test := range []struct{ args, want string }{
		{"", "no package specified; did you mean: try ."},
		{"../../docs", "../../docs is not a main package; did you mean: try ."},
		{"--faults rain .", `--faults: unknown kind "rain"; the kinds are races, none, connections`},
		{"--machines 0 .", "1 to 9"},
		{"--with back .", `want a name, a package`},
		{"--with=s_. .", `want a name, a package`},
		{"--seeds 0 .", "must be at least 1, got 0"},
		{"--write-test x.go .", "must end in _test.go"},
		{"--write-test ../../internal/try/command_test.go .", "already exists"},
		{"--real oracle .", "want postgres, mysql or redis"},
		{"--real db=localhost:1 .", "want postgres, mysql or redis"},
		{"--real redis --with redis .", "specify more than one redis server"},
		{"--header secret .", "X-API-Key: secret"},
		{"--env PORT .", "NAME=VALUE"},
		{"--schema missing .", "--schema: "},
		{"--requests missing .", "no such file"},
		{"--request put .", "want a request such as PUT /value hello"},
	} {
		var out, progress bytes.Buffer
		if code := Run(context.Background(), strings.Fields(test.args), &out, &progress); code != output.ExitError || !strings.Contains(progress.String(), test.want) {
			t.Errorf("%s: exit code %d, %s", test.args, code, progress.String())
		}
	}
}

// TestFiles checks that a program gets the configuration file that it needs to start.
func TestFiles(t *testing.T) {
	const config = "testdata/configured/app.json"
	code, out, _ := try(t, "--seeds", "5", "--faults", "none", "./testdata/configured", config)
	if code != output.ExitOK {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "at port 4000", "GET /value   200   returns the written value")
	elsewhere := filepath.Join("..", "try", config)
	if code, out, _ = try(t, "--seeds", "5", "--faults", "none", "--file", "testdata", "./testdata/configured", config); code != output.ExitOK {
		t.Errorf("with --file the exit code is %d:\n%s", code, out)
	}
	code, out, _ = try(t, "--seeds", "5", "--faults", "none", "./testdata/configured", elsewhere)
	if code != output.ExitUndecided {
		t.Errorf("without the file the exit code is %d", code)
	}
	contains(t, out, "no such file or directory", "--file PATH")
}

// TestActions checks that all given requests are sent even if they share a URL, and that try reports when they test
// nothing.
func TestActions(t *testing.T) {
	const a, b = `curl -H "X-Action: a" -d '$value' localhost/`, `curl -H "X-Action: b" -d '$value' localhost/`
	code, out, _ := try(t, "--seeds", "5", "--faults", "none,time,restart,power", "-r", a, "-r", b, "-r", "GET /a", "-r", "GET /b", "./testdata/actions", "log")
	if code != output.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "POST / $value (X-Action: a)   200   writes", "POST / $value (X-Action: b)", "no faults                holds", "pauses and wrong clocks  holds", "answered and then lost: GET /", "as above; for the trace, run:")
	code, out, _ = try(t, "--seeds", "5", "--faults", "none", "-r", "GET /a", "./testdata/actions")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "no request writes data")
	code, out, _ = try(t, "--seeds", "5", "--faults", "none", "-r", "POST / $value", "./testdata/actions")
	if code != output.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "100 % of the requests were rejected")
}

func TestTraceWithoutRepeats(t *testing.T) {
	story := []traceEvent{{Text: "s1 crashed"}}
	for i := range 9 {
		story = append(story, traceEvent{Text: fmt.Sprintf("s1 exited with status 2; last output: \"line %d\"", i)})
	}
	story = append(story, traceEvent{Text: "GET /", Wrong: true})
	short := collapseCrashLoop(story)
	if len(short) != 6 || short[4].Text != "(6 lines like those above)" || !short[5].Wrong {
		t.Errorf("%v", short)
	}
	story = nil
	for i := range 9 { // any of these can be the one that is lost
		story = append(story, traceEvent{Text: fmt.Sprintf("c1 sends to s1: PUT /value v%d; response: 200", i)})
	}
	if short := collapseCrashLoop(story); len(short) != len(story) {
		t.Errorf("%v", short)
	}
}

// TestQueue checks that try detects lost and duplicated writes in a service that uses a queue.
func TestQueue(t *testing.T) {
	skipUnless(t, "NETSIM_INSIDE", "make test-programs WHAT=queue")
	t.Chdir("testdata/queued")
	skipShrinking(t)
	for variant, want := range map[string]string{"early": "answered and then lost", "twice": "carried out twice", "once": "power failures           holds"} {
		_, out, _ := try(t, "--faults", "none,power", "--seeds", "20", "--with", "kafka", ".", variant)
		contains(t, out, "kafka1: kfake", "adds, asynchronously", "no faults                holds", want)
	}
}

func TestTraceOfOneValue(t *testing.T) {
	f := failureReport{Rule: "carried out twice", Text: "GET / has 2 items of POST / v30002"}
	var want []string
	for i, text := range []string{
		"db1: INSERT migration → committed", "connections to db1 break", "c1 sends to s1: POST / v30001; response: 201", "db1: INSERT → committed",
		"+c1 sends to s1: POST / v30002; response: 201", "+db1: INSERT → committed → the connection broke", "+db1: INSERT → committed",
		"c1 sends to s1: POST / v30003; response: 201", "db1: INSERT → committed", "+s1 crashed", "+c2 sends to s1: GET /; response: 200 v30002 v30002",
	} {
		text, stays := strings.CutPrefix(text, "+")
		if f.Story = append(f.Story, traceEvent{Seconds: float64(i) / 100, Text: text, Wrong: i == 10}); stays {
			want = append(want, text)
		}
	}
	f.removeUnrelatedEvents(1)
	if !slices.EqualFunc(f.Story, want, func(s traceEvent, text string) bool { return s.Text == text }) || f.Omitted != 5 {
		t.Errorf("%+v", f)
	}
}

// TestLastEnvFlagWins checks that all programs get the same value, even if the service's source cannot be analyzed.
func TestLastEnvFlagWins(t *testing.T) {
	t.Chdir(t.TempDir())
	build := buildProgram
	defer func() { buildProgram = build }()
	buildProgram = func(context.Context, *progressLine, string, []string) (*program.Program, error) {
		return &program.Program{}, nil
	}
	var out strings.Builder
	c := newServiceCommand(newConsole(&out, &out), &serviceOptions{pkg: ".", env: []string{"A=1", "A=2"}})
	machines := []*machineGroup{{name: "s"}, {name: "back"}}
	_, required, err := c.analyzeSource(t.Context())
	if err := errors.Join(err, c.buildPrograms(t.Context(), machines)); err != nil {
		t.Fatal(err)
	}
	for _, m := range newDeployment(c.console, c.options, machines, &serverSet{}, required).machines {
		if m.program.Env[0] != "A=2" {
			t.Errorf("%s has the environment %q, want A=2 first", m.name, m.program.Env)
		}
	}
}
