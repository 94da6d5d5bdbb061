package netsimtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// shrinkAndReportFailure shrinks a failure, saves its capsule and stops the test.
func shrinkAndReportFailure(t testing.TB, system lab.System, r *lab.Result) {
	t.Helper()
	if r.Failure.Kind == kindNondeterminism {
		t.Fatalf("%s:\n  %s", nondeterminismMessage(r.Seed), r.Failure.Explanation)
	}
	if r.Failure.Slow {
		t.Fatalf("netsim: seed %d: %s\n%s  reproduce: %s",
			r.Seed, failureHeadline(r), failureDetails(r), reproduceCommand(t, seedArguments(r.Seed)))
	}
	capsule := lab.NewCapsule(system, r)
	shrinkAndReportCapsule(t, fmt.Sprintf("seed %d", r.Seed), capsule, *r)
}

// seedArguments returns the flags that run one seed again.
func seedArguments(seed uint64) string {
	text := fmt.Sprintf("-%s=%d", seedFlag, seed)
	if generator := flagValue(generatorFlag); generator != "" {
		text += fmt.Sprintf(" -%s=%s", generatorFlag, generator)
	}
	return text
}

func reproduceCommand(t testing.TB, arguments string) string {
	return fmt.Sprintf("go test -run '%s' %s", regexp.QuoteMeta(t.Name()), arguments)
}

// shrinkAndReportCapsule shrinks a failing run, saves it and stops the test. The report begins with origin.
func shrinkAndReportCapsule(t testing.TB, origin string, capsule lab.Capsule, result lab.Result) {
	t.Helper()
	system := capsule.System
	all := capsule.Case
	end := time.Now().Add(2 * time.Minute) // runs of a program with a database are slow
	late := func() bool { return time.Now().After(end) }
	if shrunk, err := lab.Shrink(capsule, lab.ShrinkOptions{Workers: runtime.GOMAXPROCS(0), Enough: late}); err == nil {
		capsule = shrunk.Capsule
		result = shrunk.Result
	}
	if !late() {
		result.Story = lab.WithInevitablePoint(result.Story, lab.FindInevitablePoint(&capsule, runtime.GOMAXPROCS(0)))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "netsim: %s: %s\n", origin, failureHeadline(&result))
	fmt.Fprintf(&b, "  shrunk to %d of %s and %d of %s:\n", len(capsule.Faults), words.Counted(len(all.Faults), "fault"),
		len(capsule.Operations), words.Counted(len(all.Operations), "request"))
	for _, f := range capsule.Faults {
		fmt.Fprintf(&b, "    %s\n", faultText(system, f))
	}
	fmt.Fprintf(&b, "  failure trace:\n%s", formatTrace(&result))
	b.WriteString(failureDetails(&result))
	again := seedArguments(all.Seed)
	if file, err := saveCapsule(&capsule, all.Seed); err != nil {
		fmt.Fprintf(&b, "  not saved: %v\n", err)
	} else {
		fmt.Fprintf(&b, "  saved:     %s (go test replays it from now on)\n", file)
		again = fmt.Sprintf("-%s=%s", capsuleFlag, file)
	}
	b.WriteString(writePictureIfRequested(&capsule))
	fmt.Fprintf(&b, "  reproduce: %s (-v -%s for every event, -%s=x.html for a diagram)",
		reproduceCommand(t, again), traceFlag, pictureFlag)
	t.Fatal(b.String())
}

// writePictureIfRequested writes a picture if -netsim.picture is set, and returns a line with its location or the
// error.
func writePictureIfRequested(c *lab.Capsule) string {
	file := flagValue(pictureFlag)
	if file == "" {
		return ""
	}
	result, drawn := lab.DrawTimeline(c)
	out, err := os.Create(file)
	if err == nil {
		err = errors.Join(drawn.WriteHTML(out, c.System.Name()+": "+failureHeadline(&result)), out.Close())
	}
	if err != nil {
		return fmt.Sprintf("  diagram:   not written: %v\n", err)
	}
	return fmt.Sprintf("  diagram:   %s\n", file)
}

func failureHeadline(r *lab.Result) string { return r.Failure.Headline() }

// failureDetails returns the stack of a panic, or the last output of a program.
func failureDetails(r *lab.Result) string {
	_, rest, _ := strings.Cut(r.Failure.Explanation, "\n")
	rest = strings.TrimSpace(rest)
	if rest == "" || r.Failure.Kind != lab.KindPanic && !r.Failure.Plain {
		return ""
	}
	return rest + "\n"
}

func formatTrace(r *lab.Result) string {
	const longest = 80 // lines; more would not be read
	var b strings.Builder
	skipped := max(0, len(r.Story)-longest)
	if skipped > 0 {
		fmt.Fprintf(&b, "    (%s omitted)\n", words.Counted(skipped, "event"))
	}
	for _, s := range r.Story[skipped:] {
		fmt.Fprintf(&b, "    %7.3f s  %s", s.At.Duration().Seconds(), s.Text)
		if s.Mark != "" {
			b.WriteString("   <- " + s.Mark)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// saveCapsule writes a capsule to capsuleDir, named after the system and the failing seed.
func saveCapsule(c *lab.Capsule, seed uint64) (file string, err error) {
	if err := os.MkdirAll(capsuleDir, 0o755); err != nil {
		return "", err
	}
	file = filepath.Join(capsuleDir, fmt.Sprintf("%s-%d.capsule", c.System.Name(), seed))
	for i := 2; ; i++ { // keep the regression test for an earlier bug that the same seed found
		if text, err := os.ReadFile(file); err != nil || string(text) == c.Format() {
			break
		}
		file = filepath.Join(capsuleDir, fmt.Sprintf("%s-%d-%d.capsule", c.System.Name(), seed, i))
	}
	return filepath.ToSlash(file), os.WriteFile(file, []byte(c.Format()), 0o644)
}
