package judgecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// counting returns a history in which each session reads the write of the previous one.
func counting(from, to int) string {
	var b strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&b, "s%d write k%d v%d\ns%d read k%d v%d\n", i%3, i%7, i, (i+1)%3, i%7, i)
	}
	return b.String()
}

func TestStreamOfFiles(t *testing.T) {
	tier.Slow(t)
	t.Chdir(t.TempDir())
	write(t, "good", counting(0, 30_000))
	write(t, "stale", counting(0, 10_000)+"s1 read k0 v2800\n"+counting(10_000, 40_000)+"no operation\n")
	write(t, "stays", counting(0, 10_000)+"s1 read k0 v2800\n"+counting(10_000, 30_000))
	write(t, "repeated", counting(0, 10_000)+"s1 read k0 v2800\n"+counting(10_000, 30_000)+"z write k0 v2800\n")
	write(t, "invented", counting(0, 100)+"s1 read k0 never\n"+counting(100, 10_000))
	write(t, "broken", counting(0, 10_000)+"no operation\n")
	write(t, "short", "a write x 1\na read x -\n")
	for line, wanted := range map[string][]string{
		"good":                   {"causal consistency holds: 60000 operations", "exit code 0"},
		"good --json":            {`"operations": 60000`, `"sessions": 3`, "exit code 0"},
		"good --level pram":      {"undecided", "raise --memory", "exit code 3"},
		"good --level all":       {"strict serializable", "raise --memory", "exit code 3"},
		"stale --exact":          {"is violated", "line 20001", "line 5601", "stopped", "exit code 1"},
		"stays --picture p.html": {"so far", "session s1", "line 20001", "line 5601", "exit code 1"},
		"repeated":               {"so far", "line 60002 retracts", "undecided", "exit code 3"},
		"invented":               {"thin air", "line 201", "exit code 1"},
		"broken":                 {"line 20001", "exit code 2"},
		"short":                  {"read your writes", "levels that still hold", "exit code 1"},
		"good short":             {"1 passed, 1 violated", "exit code 1"},
		"short --cut":            {"remove --stream", "exit code 2"},
		"short --attempts 2":     {"remove --stream", "exit code 2"},
	} {
		got := perform(t, "judge --stream --memory 32MiB "+line)
		for _, text := range wanted {
			if !strings.Contains(got, text) {
				t.Errorf("%s: %q is missing in\n%s", line, text, got)
			}
		}
	}
	if !strings.Contains(read(t, "p.html"), "v2800") {
		t.Error("the picture lacks the stale value")
	}
}

// piped is a run of judge --stream on a pipe that stays open until the test closes it.
type piped struct {
	input *os.File
	t     *testing.T
	code  chan int

	mu      sync.Mutex
	printed strings.Builder // both outputs
}

func pipe(t *testing.T, text string, flags ...string) *piped {
	reading, writing, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = writing.Close(), reading.Close() })
	p := &piped{input: writing, t: t, code: make(chan int, 1)}
	go func() { p.code <- Run(t.Context(), "", append(flags, "--stream", "-"), reading, p, p) }()
	_, _ = p.input.WriteString(text)
	return p
}

func (p *piped) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.printed.Write(text)
}

func (p *piped) await(text string) {
	p.t.Helper()
	poll.UntilNil(p.t, strconv.Quote(text), func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !strings.Contains(p.printed.String(), text) {
			return fmt.Errorf("the output is\n%s", p.printed.String())
		}
		return nil
	})
}

func (p *piped) ends(want int, text string) {
	p.t.Helper()
	p.await(text)
	if code := <-p.code; code != want {
		p.t.Errorf("exit code %d, want %d\n%s", code, want, &p.printed)
	}
}

// The pipe stays open, and the write of the last read has not arrived.
func TestExactStreamStopsAtAViolationInAPipe(t *testing.T) {
	p := pipe(t, "a write x 1\na read x -\nb read y 2\n", "--exact")
	p.ends(ExitViolated, "read your writes")
	p.await("after 3 operations")
}

func TestStreamOfASlowPipeEndsAsTheFileDoes(t *testing.T) {
	for name, test := range map[string]struct {
		first, last, told string
		code              int
	}{
		"deletion":   {"a write x 1\na read x -\n", "c delete x\n", "line 3 retracts", ExitHolds},
		"repetition": {"a write x 1\na write x 2\na read x 1\n", "b write x 1\n", "line 4 retracts", ExitHolds},
		"neither":    {"a write x 1\na read x -\n", "c delete y\n", "levels that still hold", ExitViolated},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := pipe(t, test.first)
			p.await("violated so far")
			_, _ = p.input.WriteString(test.last)
			_ = p.input.Close()
			p.ends(test.code, test.told)
		})
	}
}

// interruptingReader interrupts the command that reads from it, and blocks until done is closed.
type interruptingReader struct {
	interrupt func()
	done      <-chan struct{}
}

func (r interruptingReader) Read([]byte) (int, error) {
	r.interrupt()
	<-r.done
	return 0, io.EOF
}

func TestInterruptedStreamGivesItsVerdict(t *testing.T) {
	for name, test := range map[string]struct {
		history, told string
		code          int
	}{
		"violated": {"a write x 1\na read x -\n", "is violated: read your writes", ExitViolated},
		"holding":  {"a write x 1\na read x 1\n", "holds: 2 operations", ExitUndecided},
		"waiting":  {"a write x 1\na read x 2\n", "may still arrive", ExitUndecided},
		"silent":   {"", "interrupted", ExitUndecided},
		"json":     {"a write x 1\na read x 1\n", `"verdict": "undecided"`, ExitUndecided},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			input := io.MultiReader(strings.NewReader(test.history), interruptingReader{interrupt, t.Context().Done()})
			p := &piped{t: t, code: make(chan int, 1)}
			args := []string{"--stream", fmt.Sprint("--json=", name == "json"), "-"}
			go func() { p.code <- Run(ctx, "", args, input, p, p) }()
			p.ends(test.code, test.told)
		})
	}
}

func TestStreamBlamesTheSessions(t *testing.T) {
	tier.Slow(t)
	t.Chdir(t.TempDir())
	var b strings.Builder
	for i := range 300_000 {
		fmt.Fprintf(&b, "session%d write k %[1]d\n", i)
	}
	write(t, "many", b.String())
	got := perform(t, "judge --stream --memory 64MiB many") // a third of it is for the names
	if !strings.Contains(got, "the names of 212337 sessions stay in memory") {
		t.Error(got)
	}
}

func TestStreamWarnsAboutSkippedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "run/history.txt", "a write x 1\n")
	write(t, "run/other.txt", "a read x 2\n")
	if _, stderr, _ := run(t.Context(), t, "", "--stream", "run"); !strings.Contains(stderr, "only the file history.*") {
		t.Errorf("no warning in %q", stderr)
	}
}
