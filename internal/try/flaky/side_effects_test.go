package flaky

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// tryEffects runs the command on testdata/effects. It returns its output, and the number of native runs of each test.
func tryEffects(t *testing.T, want int, flags []string, args ...string) (out string, runs map[string]int) {
	t.Helper()
	dir, runs := t.TempDir(), map[string]int{}
	out = try(t, want, slices.Concat(flags, []string{"-count=12", "-for=24h", "./testdata/effects", "-args", "-counts=" + dir}, args)...)
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		marks, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			t.Fatal(err)
		}
		runs[file.Name()] = len(marks)
	}
	return out, runs
}

func TestSideEffects(t *testing.T) {
	tier.Long(t)
	defer func(old time.Duration) { minNativeTime = old }(minNativeTime)
	minNativeTime = time.Hour
	shareBuilds(t)
	shop, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	var orders atomic.Int32
	go func() {
		for c, err := shop.Accept(); err == nil; c, err = shop.Accept() {
			orders.Add(1)
			c.Close()
		}
	}()
	shopFlag := "-shop=" + shop.Addr().String()

	t.Run("each kind", func(t *testing.T) {
		reasons := map[string]string{
			"Order": "connects to localhost:", "Host": "connects to 192.0.2.1:80", "Name": "resolves shop.example",
			"DNS": "queries DNS", "Unix": "connects to /run/shop.sock", "Raw": "opens a raw socket",
			"Datagram": "sends a datagram to localhost:8125", "Lookup": "looks for the program docker",
			"Command": "uses os/exec", "Process": "starts a process", "Signal": "sends a signal",
			"Write": "changes /tmp/orders", "Remove": "changes /srv/missing", "Mkdir": "changes /srv",
			"Chmod": "effects_test.go", "Rename": "changes /renamed", "Link": "changes /srv/linked", "Late": "changes /late",
			"Skip": notShown, "Fail": notShown, "Subtest": "skipped TestOutSubtest/b",
		}
		out, runs := tryEffects(t, output.ExitOK, []string{"-json", "-run=TestOut|TestIn"}, shopFlag)
		var got report
		if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Packages[0].Tests) != len(reasons)+4 {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, test := range got.Packages[0].Tests {
			want, outside := reasons[strings.TrimPrefix(test.Test, "TestOut")]
			if n := runs[test.Test]; !strings.Contains(test.NotRepeated, want) || outside && n != 1 || !outside && n < 12 {
				t.Errorf("%s ran natively %d times, with the reason %q; want %q", test.Test, n, test.NotRepeated, want)
			}
		}
		if n := orders.Swap(0); n != 1 {
			t.Errorf("the server got %d orders, want 1", n)
		}
	})
	t.Run("repeat-all", func(t *testing.T) {
		out, _ := tryEffects(t, output.ExitOK, []string{"-repeat-all", "-run=OutOrder"}, shopFlag)
		if n := orders.Load(); n < 12 || strings.Contains(out, "NOT REPEATED") {
			t.Errorf("the server got %d orders, want at least 12\n%s", n, out)
		}
	})

	log, accepted := filepath.Join(t.TempDir(), "log"), filepath.Join(t.TempDir(), "accepted")
	const pkg = "github.com/sequitur-kv/sequitur/internal/try/flaky/testdata/effects"
	write(t, log, `{"Action":"fail","Package":"`+pkg+`","Test":"TestOutWrite"}`)
	write(t, accepted, pkg+" TestCrashNow flaky\n")
	for _, test := range []struct {
		flags, args, want string
		code              int
		once              []string // no other test runs natively
	}{
		{"-run=InFiles", "-startup", "--- NOT REPEATED NATIVELY: TestInFiles\n    TestMain or an init function changes /var/run/shop.pid\n    -repeat-all",
			output.ExitOK, []string{"TestMain", "TestInFiles"}},
		{"-run=Joint", "", "one of them changes /joint", output.ExitOK, []string{"TestMain", "TestJointFirst", "TestJointSecond"}},
		{"-run=OutWrite -from=" + log, "", "NOT REPRODUCED: TestOutWrite  failed in the log",
			output.ExitFailed, []string{"TestMain", "TestOutWrite"}},
		{"-run=OutWrite -again=2 -native", "", "it changes /tmp/orders", output.ExitOK, []string{"TestMain", "TestOutWrite"}},
		{"-run=Crash", "", "had ended\n    not repeated natively, because it changes /paused; -repeat-all", output.ExitFailed, []string{"TestCrashPaused", "TestCrashNow", "TestCrashAfter"}},
		{"-run=Crash -accepted=" + accepted, "-startup", "FAIL (accepted): TestCrashNow", output.ExitOK, []string{"TestMain", "TestCrashPaused", "TestCrashNow"}},
		{"-run=InFiles -native=false -repeat-all", "", "1 ok", output.ExitOK, nil},
	} {
		out, runs := tryEffects(t, test.code, strings.Fields(test.flags), strings.Fields(test.args)...)
		contains(t, out, test.want)
		for _, name := range test.once {
			if runs[name] != 1 {
				t.Errorf("%s: %s ran natively %d times, want 1", test.flags, name, runs[name])
			}
			delete(runs, name)
		}
		if delete(runs, "TestMain"); len(runs) > 0 {
			t.Errorf("%s: unexpected native runs: %v", test.flags, runs)
		}
	}
}

func TestWarningOfRepeatingCommand(t *testing.T) {
	for _, risk := range []string{"", "it connects to localhost:5432"} {
		s := packageSearch{command: &command{}, pkg: &gotest.Package{ImportPath: "shop"}, guard: newRepeatGuard(false)}
		s.guard.setRisk("TestOrder", risk)
		report := &failure{Finding: &gotest.Finding{Cause: gotest.CauseSeed}}
		contains(t, s.nativeCommand("TestOrder", report), "-count=1000")
		if notes := strings.Join(report.Notes, "\n"); (notes == "") != (risk == "") || !strings.HasSuffix(notes, risk) {
			t.Errorf("the risk %q gives the notes %q", risk, notes)
		}
	}
}

func TestStartupThatIsNotSimulated(t *testing.T) {
	dir := t.TempDir()
	for source, want := range map[string]bool{
		"//go:build !netsim\n\npackage a\n\nfunc init() {}\n":                      true,
		"//go:build extra && !wasm\n\npackage a\n\nfunc TestMain(*testing.M) {}\n": true,
		"//go:build !netsim\n\npackage a\n\nfunc TestA(*testing.T) {}\n":           false,
		"//go:build extra\n\npackage a\n\nfunc init() {}\n":                        false,
	} {
		write(t, filepath.Join(dir, "a_test.go"), source)
		if got := unsimulatedStartup(&gotest.Package{Dir: dir, Files: []string{"a_test.go"}}, "other,extra"); (got != "") != want {
			t.Errorf("got %q for:\n%s", got, source)
		}
	}
}
