package flaky

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

const shopSource = `package cart

func TestCart(t *testing.T) {
	t.Log("starting")
	t.Run("add", func(t *testing.T) {
		t.Errorf("got %d items, want 2", n)
		assert.Equal(t, 2, n)
		assert.Equal(t, 5, total)
		require.NoError(t, err)
		t.Error("timeout")
		<-done
	})
	go func() { items[n]++ }()
	t.Error("timeout")
}
`

// shopFailures parses a log of the package shop/cart, whose test is shopSource.
func shopFailures(t *testing.T, text string) (packages []string, all []*loggedFailure, sources *sourceTree) {
	t.Helper()
	root := t.TempDir()
	write(t, filepath.Join(root, "cart", "cart_test.go"), shopSource)
	write(t, filepath.Join(root, "log"), text)
	log, err := readTestLogFile(filepath.Join(root, "log"))
	if err != nil {
		t.Fatalf("%v:\n%s", err, text)
	}
	sources = newSourceTree(&gotest.Package{Root: root, Module: "shop", ImportPath: "shop/cart"})
	for _, pkg := range log.failedPackages() {
		tests := log[pkg].failedTests()
		for _, test := range append(tests, "")[:max(1, len(tests))] {
			all = append(all, sources.failuresIn(log[pkg], test)...)
		}
	}
	return log.failedPackages(), all, sources
}

const (
	addHeader, addEntry = "--- FAIL: TestCart/add (0.01s)\n", "    cart_test.go:6: got 1 items, want 2\n"

	plainLog = "ok  \tshop/db\t0.1s\n--- FAIL: TestCart (0.02s)\n    cart_test.go:4: starting\n    --- FAIL: TestCart/add (0.01s)\n" +
		"        cart_test.go:6: got 1 items, want 2\nFAIL\nFAIL\tshop/cart\t0.03s\nFAIL\n"
	testifyEntry = "    cart_test.go:7: \n        \tError Trace:\t/home/runner/work/shop/cart/cart_test.go:7\n        \t            \t\t\t\t/go/src/runtime/asm_amd64.s:1700\n" +
		"        \tError:      \tNot equal: \n        \t            \texpected: 2\n        \t            \tactual  : 1\n        \tTest:       \tTestCart/add\n"
	testStack = "shop/cart.TestCart.func1(0xc000)\n\tD:/a/shop/cart/cart_test.go:11 +0x1d\ntesting.tRunner(0xc0, 0x5)\n\t/go/src/testing/testing.go:1792 +0xf4\n"
	raceLog   = "==================\nWARNING: DATA RACE\nWrite at 0x00c0 by goroutine 8:\n  shop/cart.TestCart.func2()\n      /w/cart/cart_test.go:13 +0x4\n\n" +
		"Previous read at 0x00c0 by goroutine 7:\n  shop/cart.TestCart()\n      /w/cart/cart_test.go:14 +0x9\n==================\n"
)

func TestLogFormats(t *testing.T) {
	prefixed := func(prefix, text string) string { return regexp.MustCompile(`(?m)^`).ReplaceAllString(text, prefix) }
	const add = "TestCart/add 0 cart_test.go:6"
	for text, want := range map[string]string{
		plainLog: "[shop/cart] " + add,
		"\ufeff" + strings.ReplaceAll(prefixed("2026-03-01T10:00:00.1234567Z ", strings.ReplaceAll(plainLog, "FAIL", "\x1b[31mFAIL\x1b[0m")), "\n", "\r\n"): "[shop/cart] " + add,
		"\xff\xfe" + strings.Join(strings.Split(plainLog, ""), "\x00") + "\x00":                                                                             "[shop/cart] " + add,
		prefixed("test (1.26)\tRun tests\t2026-03-01T10:00:00.1234567Z ", plainLog):                                                                         "[shop/cart] " + add,
		prefixed("[pod-17] 10:00:01 ", plainLog):                                                                                                            "[shop/cart] " + add,
		"It fails:\n```\n--- FAIL: TestCart/add (0.01s)\ncart_test.go:6: got 1 items, want 2\n```\n":                                                        "[?] " + add,
		"> --- FAIL: TestCart/add (0.01s)\n>     cart_test.go:9: got 1 items, want 2\n":                                                                     "[?] " + add,
		"=== RUN   TestCart\n=== RUN   TestCart/add\n=== PAUSE TestCart/add\n=== RUN   TestB\n=== CONT  TestCart/add\n=== NAME  TestB\n    b_test.go:1: x\n" +
			"=== NAME  TestCart/add\n    cart_test.go:6: got 1 items, want 2\n--- FAIL: TestCart (0.00s)\n    --- FAIL: TestCart/add (0.01s)\n": "[?] " + add,
		"✖  cart (30ms)\n\n=== Failed\n=== FAIL: cart TestCart/add (re-run 1) (0.01s)\n    cart_test.go:6: got 1 items, want 2\n    --- FAIL: TestCart/add (0.01s)\n\n" +
			"=== FAIL: cart TestCart (0.02s)\n\nDONE 9 tests, 2 failures in 1s\n": "[cart] " + add,
		"PASS db.TestOpen (0.00s)\n=== RUN   TestCart/add\n    cart_test.go:6: got 1 items, want 2\n--- FAIL: TestCart/add (0.01s)\nFAIL cart.TestCart/add (0.01s)\nFAIL cart\n": "[cart] " + add,
		"--- FAIL: TestCart (0.02s)\n    --- FAIL: TestCart/add (0.01s)\n        cart_test.go:10: timeout\n    cart_test.go:14: timeout\n":                                       "[?] TestCart 0 cart_test.go:14 TestCart/add 0 cart_test.go:10",
		testifyEntry:                            "[?] TestCart/add 0 cart_test.go:7",
		"cart_test.go:6: got 1 items, want 2\n": "[?]  0 cart_test.go:6",
		"--- FAIL: TestCart (0.00s)\n    --- FAIL: TestCart/add (0.00s)\npanic: boom [recovered]\n\ngoroutine 7 [running]:\n" + testStack + "FAIL\tshop/cart\t0.1s\n": "[shop/cart] TestCart/add 1 cart_test.go:11",
		"panic: send on closed channel\n\ngoroutine 7 [running]:\n" + testStack:                                                                                       "[?] TestCart 1 cart_test.go:11",
		"panic: test timed out after 10m0s\n\trunning tests:\n\t\tTestCart (10m0s)\n\t\tTestCart/add (10m0s)\n\ngoroutine 7 [chan receive]:\n" + testStack:            "[?] TestCart/add 2 cart_test.go:11",
		raceLog + "--- FAIL: TestCart (0.00s)\n    testing.go:1490: race detected during execution of test\n":                                                         "[?] TestCart 3 cart_test.go:13",
		raceLog: "[?] TestCart 3 cart_test.go:13",
		"  [FAILED] Expected\n      <int>: 1\n  to equal\n  In [It] at: /w/cart/cart_test.go:7 @ 03/01/26 10:00:00\n--- FAIL: TestCart (0.1s)\n": "[?] TestCart 0 cart_test.go:7",
		"--- FAIL: TestInner (0.00s)\nok  \tshop/cart\t0.1s\n": "[]",

		// An excerpt of -v can begin after "=== RUN", and end before the name of its package.
		"    cart_test.go:6: got 1 items, want 2\n--- FAIL: TestCart (0.02s)\n    --- FAIL: TestCart/add (0.01s)\n": "[?] " + add,
		testifyEntry + "--- FAIL: TestCart (0.02s)\n    --- FAIL: TestCart/add (0.01s)\n":                           "[?] TestCart/add 0 cart_test.go:7",
		addHeader + "Error: cart_test.go:6: got 1 items, want 2\nFAIL\nok  \tshop/db\t0.1s\n":                       "[?] " + add,

		// The output of a test can resemble an event, a result or a crash.
		addHeader + `    cart_test.go:7: got {"action":"fail"}`:                                "[?] TestCart/add 0 cart_test.go:7",
		addHeader + `    cart_test.go:7: got {"Action":"s3:GetObject"}`:                        "[?] TestCart/add 0 cart_test.go:7",
		addHeader + "    cart_test.go:7: --- FAIL: TestInner (0.00s)\n":                        "[?] TestCart/add 0 cart_test.go:7",
		strings.Replace(plainLog, "\nFAIL\n", "\nok true\nFAIL\n", 1):                          "[shop/cart] " + add,
		"=== RUN   TestB\npanic: in a child\n--- PASS: TestB (0.00s)\n" + addHeader + addEntry: "[?] " + add,

		prefixed("10:00:01  ", "=== RUN   TestCart\npanic: boom\n\ngoroutine 7 [running]:\n"+testStack): "[?] TestCart 1 cart_test.go:11",
		addHeader + "    cart_test.go:5: got 1 items, want 2\n":                                         "[?] " + add, // another call has taken its line
		addHeader + "    cart_test.go:4: error starting the cart\n":                                     "[?] TestCart/add 0 cart_test.go:4",
	} {
		packages, failures, _ := shopFailures(t, text)
		got := fmt.Sprint(packages)
		for _, f := range failures {
			at := append(f.main.places, position{})[0]
			got += fmt.Sprintf(" %s %d %s:%d", f.test, f.main.kind, baseName(at.file), at.line)
		}
		if got != want {
			t.Errorf("got %s, want %s from:\n%s", got, want, text)
		}
	}
}

func TestMessagesInLogs(t *testing.T) {
	for entry, want := range map[string]string{
		"cart_test.go:9:\nError Trace: /w/cart/cart_test.go:9\n/w/cart/cart_test.go:5\nError: Received unexpected error:\nno route\nTest: TestCart/add\nnoise\n": "Error: Received unexpected error:\nno route",
		"    cart_test.go:7: waited [30ms 40ms]\n": "waited [30ms 40ms]",
		"    cart_test.go:7: [31mlate[0m\n":        "late",
	} {
		if _, failures, _ := shopFailures(t, addHeader+entry); failures[0].main.text != want {
			t.Errorf("got %q, want %q", failures[0].main.text, want)
		}
	}
}

func TestLogKeepsNoOutputOfPassedTests(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	write(t, name, "=== RUN   TestB\n    b_test.go:1: noise\n--- PASS: TestB (0.00s)\n"+addHeader+addEntry)
	if log, err := readTestLogFile(name); err != nil || log[unknownPackage].tests["TestB"].output != nil {
		t.Errorf("the output of TestB is kept, or reading has failed: %v", err)
	}
}

func TestIdentityHasNoSecret(t *testing.T) {
	s := &packageSearch{command: &command{Host: Host{Secrets: &secret.Set{}}}, sources: newSourceTree(&gotest.Package{Root: t.TempDir()})}
	s.Secrets.AddSetting("the environment", "DB_PASSWORD", "purple-walrus-Teapot-91x")
	if got := s.identify(&symptom{kind: unknown, text: "cannot log in with purple-walrus-Teapot-91x"}); strings.Contains(got, "walrus") || !strings.Contains(got, "cannot log in") {
		t.Errorf("got %q, want the message without the password", got)
	}
}

func TestGoneNeedsAnEqualSearch(t *testing.T) {
	const ms = netsim.Millisecond
	searched := &testReport{Status: statusOK, options: gotest.SearchOptions{Latest: 1100 * ms, Timeouts: 85 * ms}}
	searched.Test, searched.Runs, searched.First.Tests = "TestA", 100, []gotest.TestResult{{Name: "TestA", Result: "PASS"}}
	skipped := &testReport{Result: gotest.Result{Test: "TestB"}, Status: statusNotTested}
	s := &packageSearch{command: &command{}, result: &packageReport{Tests: []*testReport{searched, skipped}}}
	for _, test := range []struct {
		logged  string
		earlier reproduction
		want    bool
	}{
		{"TestA", reproduction{Test: "TestA", Delay: 10 * ms}, true},
		{"TestA", reproduction{Test: "TestA", Runs: 2 * defaultBudget}, false},
		{"TestA", reproduction{Test: "TestA", Delay: 2000 * ms}, false},
		{"", reproduction{Test: "TestA"}, true},
		{"", reproduction{Test: "TestB"}, false},
		{"", reproduction{Test: "TestDeleted"}, false},
	} {
		logged := &target{Test: test.logged, loggedFailure: &loggedFailure{main: &symptom{}}, earlier: &test.earlier}
		tests := s.result.Tests
		if test.logged != "" {
			tests = tests[:1]
		}
		if got := s.obstacle(logged, tests); (got == "") != test.want {
			t.Errorf("%q after %+v: the obstacle is %q, want gone = %v", test.logged, test.earlier, got, test.want)
		}
	}
	foundWithLate := &target{loggedFailure: &loggedFailure{took: 10 * time.Millisecond}, earlier: &reproduction{Delay: 500 * ms}}
	if got := foundWithLate.longestDelay(); got <= 500*time.Millisecond {
		t.Errorf("delays are limited to %v, but the failure needed 500ms", got)
	}
}

func TestLabelsOfMissingTarget(t *testing.T) {
	test := &testReport{Result: gotest.Result{Test: "TestA"}}
	test.add(&failure{Test: "TestA/b", Status: statusFlaky, Logged: notReproduced})
	p := &packageReport{Package: "shop", Tests: []*testReport{test}}
	for _, want := range []string{"NOT REPRODUCED", "FLAKY"} {
		events, headline := packageEvents(p), test.testCases()[0].headline
		if !strings.HasPrefix(events[0].Output, want) || events[1].Action != actionFail || !strings.HasPrefix(headline, want) {
			t.Errorf("got %+v and %q, want a failed package and the label %s", events, headline, want)
		}
		test.add(&failure{Test: "TestA/c", Status: statusFlaky, Logged: notLogged})
	}
}

func TestLikeness(t *testing.T) {
	testify := func(line, expected int) string {
		return fmt.Sprintf("cart_test.go:%d: \n\tError Trace:\tshop/cart/cart_test.go:%[1]d\n\tError:\tNot equal:\n\texpected: %d\n\tactual  : 1", line, expected)
	}
	ran := []gotest.TestResult{{Name: "TestCart/add"}, {Name: "TestCart/remove"}}
	for _, test := range []struct {
		log, name, message string
		want               gotest.Likeness
	}{
		{plainLog, "TestCart/add", "cart_test.go:6: got 1 items, want 2", gotest.SameText},
		{plainLog, "TestCart/add", "cart_test.go:6: got 0 items, want 2", gotest.SameWords},
		{plainLog, "TestCart/remove", "cart_test.go:6: got 1 items, want 2", gotest.Unlike},
		{plainLog, "TestCart/add", "cart_test.go:10: timeout", gotest.Unlike},
		{addHeader + "cart_test.go:10: timeout", "TestCart/add", "cart_test.go:14: timeout", gotest.Unlike},
		{addHeader + "cart_test.go:10: got 1 items, want 2", "TestCart/add", "cart_test.go:10: timeout", gotest.Unlike},
		{addHeader + "cart_test.go:10: got 1 items, want 2", "TestCart/add", "cart_test.go:6: got 1 items, want 2", gotest.SameText},
		{"--- FAIL: TestCart/port_81\ncart_test.go:10: timeout", "TestCart/port_4711", "cart_test.go:10: timeout", gotest.SameText},
		{addHeader + testifyEntry, "TestCart/add", testify(7, 2), gotest.SameText},
		{addHeader + testifyEntry, "TestCart/add", testify(8, 5), gotest.Similar},
		{addHeader + strings.ReplaceAll(testifyEntry, "go:7", "go:9"), "TestCart/add", testify(7, 2), gotest.SameText},
		{addHeader + strings.ReplaceAll(testifyEntry, "go:7", "go:9"), "TestCart/add", testify(8, 5), gotest.SameAssertion},
		{"panic: boom 1\n\ngoroutine 7 [running]:\n" + testStack, "TestCart", "cart_test.go:11: panic: boom 2", gotest.SameWords},
		{"panic: boom 1\n\ngoroutine 7 [running]:\n" + testStack, "TestCart", "cart_test.go:13: panic: send on closed channel", gotest.Unlike},
		{"panic: boom 1\n\ngoroutine 7 [running]:\n" + testStack, "TestCart", "cart_test.go:11: boom 1", gotest.Unlike},
	} {
		_, failures, sources := shopFailures(t, test.log)
		logged, place := &target{Test: failures[0].test, loggedFailure: failures[0], sources: sources}, parsePosition(test.message)
		found := sources.symptomOf(&gotest.Outcome{Verdict: gotest.Fails, Message: test.message, Place: fmt.Sprint(place.file, ":", place.line)})
		if got := logged.likeness(test.name, found, ran); got != test.want {
			t.Errorf("%s, %q: got %d, want %d for:\n%s", test.name, test.message, got, test.want, test.log)
		}
	}
}

func TestFollowLines(t *testing.T) {
	for edited, want := range map[string]string{"a b c d e": "3 3 false", "x a y b c e": "5 5 false", "a b x y d e z": "3 4 true", "a b d e": "3 2 true", "": "1 0 true"} {
		l := rememberedLine{Line: 3, Hashes: hashLines("a\nb\nc\nd\ne")}
		if l.follow(hashLines(strings.ReplaceAll(edited, " ", "\n"))); fmt.Sprint(l.from, l.to, l.edited) != want {
			t.Errorf("%q: got %d to %d, %v; want %s", edited, l.from, l.to, l.edited, want)
		}
	}
}

// TestFromLog follows a failure from its log to its fix. The subtest has a more likely failure that the log does not show.
func TestFromLog(t *testing.T) {
	tier.Long(t)
	const source = `package mail

import (
	"testing"
	"time"
)

func start() chan bool {
	done := make(chan bool, 1)
	go func() { done <- true }()
	return done
}

func TestMail(t *testing.T) {
	t.Run("fetch", func(t *testing.T) {
		if done := start(); len(done) > 0 {
			t.Error("not sent")
		}
	})
	t.Run("send", func(t *testing.T) {
		first := start()
		if time.Sleep(time.Millisecond); len(first) == 0 {
			t.Fatal("not sent")
		}
		second := start()
		if time.Sleep(20 * time.Millisecond); len(second) == 0 {
			t.Fatal("not sent")
		}
	})
}
`
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module post\n\ngo 1.26\n")
	write(t, "other/a_test.go", "package other\n\nimport \"testing\"\n\nfunc TestMail(*testing.T) {}\n")
	write(t, "log", "    --- FAIL: TestMail/send (0.02s)\n        mail_test.go:27: not sent\n")
	from := func(code int, text string, want ...string) string {
		t.Helper()
		write(t, "mail/mail_test.go", text)
		out := try(t, code, "-from=log", "-native=false", "-count=150")
		contains(t, out, want...)
		return out
	}
	fixSecond := strings.NewReplacer("if time.Sleep(20 * time.Millisecond); len(second) == 0 {\n\t\t\tt.Fatal(\"not sent\")",
		"select {\n\t\tcase <-second:\n\t\tcase <-time.After(time.Second):\n\t\t\tt.Fatal(\"not sent\")", "func start", "// start starts a job.\nfunc start").Replace
	fixed := strings.Replace(fixSecond(source), "time.Sleep(time.Millisecond); len(first) == 0", "!<-first", 1)

	from(output.ExitFailed, fixed, "NOT REPRODUCED: TestMail/send", "does not show that it is fixed", "delays at ")
	out := from(output.ExitFailed, source, "FLAKY: TestMail/send  fails if a goroutine is delayed by 2", "mail_test.go:26        the test sleeps", "this is the failure in the log")
	if strings.Count(out, "--- ") != 1 {
		t.Errorf("want only the logged failure, got:\n%s", out)
	}
	write(t, ".try-accepted", "post/mail TestMail flaky\n")
	from(output.ExitOK, source, "FLAKY (accepted): TestMail/send", "mail_test.go:26        the test sleeps")
	write(t, ".try-accepted", "")
	from(output.ExitFailed, strings.Replace("// Package mail.\n"+source, "20 *", "400 *", 1), "mail_test.go:28: not sent", "it is not gone")
	from(output.ExitFailed, fixSecond(source), "GONE: TestMail/send", "mail_test.go:24: not sent", "this is not the failure in the log")
	from(output.ExitOK, fixed, "GONE: TestMail/send", "the same search reproduced it with a delay of 2")
	from(output.ExitFailed, strings.Replace(fixed, "first := start()", "t.Skip()\n\t\tfirst := start()", 1), "NOT REPRODUCED", "is skipped")
	write(t, "log", "--- FAIL: TestMail (0.02s)\n")
	contains(t, try(t, output.ExitError, "-from=log"), "post/mail and post/other; add the right package")
}
