package flaky

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// logOf returns the log of TestA with the given output events, which has failed.
func logOf(t *testing.T, outputs ...string) *packageLog {
	t.Helper()
	var events strings.Builder
	encoder := json.NewEncoder(&events)
	for _, text := range outputs {
		_ = encoder.Encode(event{Action: actionOutput, Package: "p", Test: "TestA", Output: text})
		_ = encoder.Encode(event{Action: actionOutput, Package: "p", Test: "TestB", Output: "other"})
	}
	_ = encoder.Encode(event{Action: actionFail, Package: "p", Test: "TestA"})
	log, err := readTestLog(strings.NewReader(events.String()))
	if err != nil {
		t.Fatal(err)
	}
	return log.of("p")
}

func TestSplitLinesAreJoined(t *testing.T) {
	const line = "    a_test.go:3: one    line\n"
	for at := 1; at < len(line); at++ {
		log := logOf(t, "=== RUN   Test", "A\n", line[:at], line[at:], "unended", "--- FAIL: TestA (0.00s)\n", "last")
		if got, want := log.message("TestA"), "a_test.go:3: one    line\nunended\nlast"; got != want {
			t.Errorf("split at %d: got %q, want %q", at, got, want)
		}
	}
	if got := logOf(t, "a", "b").message("TestB"); got != "otherother" {
		t.Errorf("the output at the end of the log is %q", got)
	}
}

// TestReportsMaskCutSecrets prints a token that test2json has split, and a key that is longer than the kept output.
func TestReportsMaskCutSecrets(t *testing.T) {
	token, keyLine := rand.Text(), rand.Text()
	key := []string{"-----BEGIN PRIVATE KEY-----\n"}
	for range maxLoggedLines + 10 {
		key = append(key, keyLine+rand.Text()+"\n")
	}
	for _, outputs := range [][]string{{"got " + token[:9], token[9:] + "\n"}, append(key, "-----END PRIVATE KEY-----\n")} {
		var out strings.Builder
		secrets, dir := &secret.Set{}, t.TempDir()
		secrets.AddSetting("the environment", "API_TOKEN", token)
		c := &command{Host: Host{Stdout: output.NewWriter(&out, secrets), Stderr: output.NewWriter(io.Discard, secrets), Secrets: secrets}}
		c.jsonFile, c.junitFile = filepath.Join(dir, "events"), filepath.Join(dir, "junit")
		test, p := &testReport{Result: gotest.Result{Test: "TestA"}}, &gotest.Package{Root: dir}
		s := &packageSearch{command: c, pkg: p, sources: newSourceTree(p), result: &packageReport{Tests: []*testReport{test}}}
		s.addNativeFailures(test, statusFail, "fails with go test", logOf(t, outputs...), "TestA")
		s.complete(test)
		s.addCommands()
		c.report.Packages = []*packageReport{s.result}
		c.printPackage(s.result)
		c.json = true
		if err := c.finish(output.ExitFailed); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{c.jsonFile, c.junitFile} {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			out.Write(text)
		}
		contains(t, out.String(), secret.Placeholder)
		for _, part := range []string{token[:9], token[9:], keyLine} {
			if strings.Contains(out.String(), part) {
				t.Errorf("%s is readable in:\n%s", part, &out)
			}
		}
	}
}

// TestEventsComeAlone checks the requirements of gotestsum: nothing on standard error, and only events on standard
// output. Progress stays out of other logs too.
func TestEventsComeAlone(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	write(t, log, `{"Action":"pass","Package":"p"}`)
	for _, file := range []string{standardOutput, log + ".out"} {
		var out, progress strings.Builder
		secrets := &secret.Set{}
		host := Host{Stdout: output.NewWriter(&out, secrets), Stderr: output.NewWriter(&progress, secrets), Secrets: secrets}
		if _, err := Run(t.Context(), []string{"-from", log, "-jsonfile", file}, host); err != nil {
			t.Fatal(err)
		}
		if host.Stderr.ShowStatus("working"); progress.Len() > 0 || file == standardOutput && out.Len() > 0 {
			t.Errorf("-jsonfile %s: got the progress %q and the output %q, want no progress", file, &progress, &out)
		}
	}
}

func TestReadTestLog(t *testing.T) {
	const text = `{"Action":"output","Package":"p","Output":"-test.shuffle 7\n"}
go: downloading something
12:00:01 {"Action":"output","Package":"p","Test":"TestA/b","Output":"    a_test.go:3: wrong\n"}
{"Action":"fail","Package":"p","Test":"TestA/b"}
{"Action":"fail","Package":"p","Test":"TestA"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"pause","Package":"p","Test":"TestWaiting"}
{"Action":"run","Package":"p","Test":"TestKilled"}
{"Action":"pass","Package":"q"}
`
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for i, encoded := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), utf16} {
		log, err := readTestLog(strings.NewReader(encoded))
		if err != nil {
			t.Fatal(err)
		}
		p := log.of("p")
		if got, want := fmt.Sprintln(log.failedPackages(), p.failedTests(), p.shuffle, p.message("TestA")), "[p] [TestA TestKilled] 7 a_test.go:3: wrong\n"; got != want {
			t.Errorf("encoding %d: got %q, want %q", i, got, want)
		}
	}
}

func TestCrashSparesParallelTests(t *testing.T) {
	log, err := readTestLog(strings.NewReader(`{"Action":"run","Package":"p","Test":"TestB"}
{"Action":"output","Package":"p","Test":"TestA","Output":"panic: boom\n"}
{"Action":"fail","Package":"p","Test":"TestA"}`))
	if got := log.of("p").failedTests(); err != nil || !slices.Equal(got, []string{"TestA"}) {
		t.Errorf("failed tests: %q, %v", got, err)
	}
}
