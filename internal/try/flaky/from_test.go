package flaky

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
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

func TestLikeness(t *testing.T) {
	const header = "--- FAIL: TestCart/add (0.01s)\n"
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
		{header + "cart_test.go:10: timeout", "TestCart/add", "cart_test.go:14: timeout", gotest.Unlike},
		{header + "cart_test.go:10: got 1 items, want 2", "TestCart/add", "cart_test.go:10: timeout", gotest.Unlike},
		{header + "cart_test.go:10: got 1 items, want 2", "TestCart/add", "cart_test.go:6: got 1 items, want 2", gotest.SameText},
		{"--- FAIL: TestCart/port_81\ncart_test.go:10: timeout", "TestCart/port_4711", "cart_test.go:10: timeout", gotest.SameText},
		{header + testifyEntry, "TestCart/add", testify(7, 2), gotest.SameText},
		{header + testifyEntry, "TestCart/add", testify(8, 5), gotest.Similar},
		{header + strings.ReplaceAll(testifyEntry, "go:7", "go:9"), "TestCart/add", testify(7, 2), gotest.SameText},
		{header + strings.ReplaceAll(testifyEntry, "go:7", "go:9"), "TestCart/add", testify(8, 5), gotest.SameAssertion},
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
	if testing.Short() {
		t.Skip("skipped in short mode: compiles tests")
	}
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

	from(output.ExitUndecided, fixed, "NOT REPRODUCED: TestMail/send", "does not show that it is fixed", "delays at ")
	out := from(output.ExitFailed, source, "FLAKY: TestMail/send  fails if a goroutine is delayed by 2", "mail_test.go:26        the test sleeps", "this is the failure in the log")
	if strings.Count(out, "--- ") != 1 {
		t.Errorf("want only the logged failure, got:\n%s", out)
	}
	from(output.ExitFailed, strings.Replace("// Package mail.\n"+source, "20 *", "400 *", 1), "mail_test.go:28: not sent", "it is not gone")
	from(output.ExitFailed, fixSecond(source), "GONE: TestMail/send", "mail_test.go:24: not sent", "this is not the failure in the log")
	from(output.ExitOK, fixed, "GONE: TestMail/send", "the same search reproduced it with a delay of 2")
	from(output.ExitUndecided, strings.Replace(fixed, "first := start()", "t.Skip()\n\t\tfirst := start()", 1), "NOT REPRODUCED", "is skipped")
	write(t, "log", "--- FAIL: TestMail (0.02s)\n")
	contains(t, try(t, output.ExitError, "-from=log"), "post/mail and post/other; add the right package")
}
