package judgecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

const album = "alice write photo p1\nalice write album a1\nbob read album a1\nbob read photo -\n"

func long(operations, sessions int) string {
	var b strings.Builder
	for i := range operations / 2 {
		fmt.Fprintf(&b, "s%d write k%d %d\ns%d read k%[2]d %[3]d\n", i%sessions, i%100, i, (i+1)%sessions)
	}
	return b.String()
}

// TestMemory runs one history with enough memory, too little to check it, and too little to read it.
func TestMemory(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "long.txt", long(100_000, 4))
	write(t, "album.txt", album)
	const unread = "loading the history needs more than --memory 24MiB; raise the memory limit"
	for _, test := range []struct {
		args string
		code int
		want string
	}{
		{"long.txt --memory 100MiB", ExitHolds, "holds: 100000 operations"},
		{"- --memory 100MiB", ExitHolds, "holds: 100000 operations"},
		{"long.txt --memory 24MiB", ExitUndecided, "undecided: " + unread},
		{"long.txt --memory 24MiB --json", ExitUndecided, `"verdict": "undecided"`},
		{"long.txt album.txt --memory 24MiB", ExitViolated, "undecided  long.txt: " + unread},
		{"long.txt --memory 100MiB --attempts 9", ExitUndecided, "--memory 100MiB with --attempts 9"},
		{"convert long.txt other.txt --memory 24MiB", ExitUndecided, unread},
	} {
		stdout, stderr, code := run(t.Context(), t, "long.txt", strings.Fields(test.args)...)
		if code != test.code || !strings.Contains(stdout+stderr, test.want) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s%s", test.args, code, test.code, test.want, stdout, stderr)
		}
	}
	if got := files(t); len(got) != 2 {
		t.Errorf("there are %q", got)
	}
	for limit, said := 24, unread; !strings.Contains(said, "raise --memory"); limit += 2 {
		if said, _, _ = run(t.Context(), t, "", "long.txt", fmt.Sprintf("--memory=%dMiB", limit)); strings.Contains(said, "holds") {
			t.Fatalf("it holds with %d MiB, and no smaller limit has reached the check", limit)
		}
	}
}

// TestSoftLimit checks that --memory sets the runtime's memory limit.
func TestSoftLimit(t *testing.T) {
	m := memoryLimit{sizeFlag{bytes: 300 << 20}}
	lift := m.configureGC()
	limit := debug.SetMemoryLimit(-1)
	if lift(); limit > 300<<20 || limit < 280<<20 {
		t.Errorf("the limit is %d MiB", limit>>20)
	}
}

// TestCapacity checks that a long file is read into a slice of about the right capacity.
func TestCapacity(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "long.txt", long(300_000, 4))
	l, err := new(inputOptions).load("long.txt", nil)
	if all := l.history.Operations; err != nil || len(all) != 300_000 || cap(all) > 400_000 {
		t.Errorf("%d operations in room for %d, %v", len(all), cap(all), err)
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"300MiB": 300 << 20, "300m": 300 << 20, "1.5 GB": 1.5e9, "2Gi": 2 << 30, "20000000": 2e7,
		"300": 0, "-1GiB": 0, "NaN": 0, "Inf": 0, "1e30": 0, "1,5GB": 0, "3 apples": 0, "": 0,
	} {
		var s sizeFlag
		if err := s.Set(text); s.bytes != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %d, %v; want %d", text, s.bytes, err, want)
		}
	}
}

// TestCompressedOutput checks the magic numbers of compressed output.
func TestCompressedOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "album.txt", album)
	for name, magic := range map[string]string{"a.txt.gz": "\x1f\x8b", "a.JSONL.ZST": "\x28\xb5\x2f\xfd"} {
		if _, stderr, code := run(t.Context(), t, "", "convert", "album.txt", name); code != ExitHolds {
			t.Fatal(stderr)
		}
		back, _, _ := run(t.Context(), t, "", "convert", "--to", "text", name, "-")
		if !strings.HasPrefix(read(t, name), magic) || !slices.Equal(strings.Fields(back), strings.Fields(album)) {
			t.Errorf("%s has %q, which is\n%s", name, read(t, name), back)
		}
	}
}

// TestLinks checks that convert does not overwrite its input through a link, and keeps a link to the output.
func TestLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "album.txt", album)
	write(t, "old.txt", "old")
	err := errors.Join(os.Symlink("album.txt", "soft.html"), os.Link("album.txt", "hard.txt"), os.Symlink("old.txt", "new.txt"))
	if err != nil {
		t.Skip(err)
	}
	for _, args := range []string{"convert album.txt hard.txt", "convert --to edn album.txt soft.html", "album.txt --picture soft.html"} {
		_, stderr, code := run(t.Context(), t, "", strings.Fields(args)...)
		if code != ExitUsage || !strings.Contains(stderr, "the output is the input file") || read(t, "album.txt") != album {
			t.Errorf("%s: exit code %d, %s", args, code, stderr)
		}
	}
	_, stderr, _ := run(t.Context(), t, "", "convert", "album.txt", "new.txt")
	if info, err := os.Stat("old.txt"); err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(read(t, "old.txt"), "alice") {
		t.Errorf("%v, %v, %s", info, err, stderr)
	}
}

// TestNoHalfFile fails, and is interrupted, in the middle of a file.
func TestNoHalfFile(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "out.txt", "old")
	for _, interrupted := range []bool{false, true} {
		var o atomicFileWriter
		err := o.writeFile("out.txt", func(w io.Writer) error {
			_, _ = io.WriteString(w, "half")
			if !interrupted {
				return io.ErrShortWrite
			}
			if o.abort(); len(files(t)) != 1 {
				t.Errorf("the program would leave %q", files(t))
			}
			return nil
		})
		if err == nil || read(t, "out.txt") != "old" || len(files(t)) != 1 {
			t.Errorf("%v; there are %q", err, files(t))
		}
	}
}

// TestInterrupt ends a command that waits for its input.
func TestInterrupt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	waiting, input := io.Pipe()
	defer func() { _ = input.Close() }()
	var stderr strings.Builder
	if code := Run(ctx, "", []string{"-"}, waiting, io.Discard, &stderr); code != ExitUndecided || stderr.String() != "judge: interrupted\n" {
		t.Errorf("exit code %d, %s", code, &stderr)
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("the disk is full") }

// TestOutputError checks that a verdict that could not be printed does not determine the exit code.
func TestOutputError(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "a.txt", "a write x 1\n")
	for _, args := range []string{"a.txt", "a.txt --json", "a.txt a.txt", "convert --to text a.txt -"} {
		var stderr strings.Builder
		code := Run(t.Context(), "", strings.Fields(args), nil, fullDisk{}, &stderr)
		if code != ExitUsage || !strings.Contains(stderr.String(), "the disk is full") {
			t.Errorf("%s: exit code %d, %s", args, code, &stderr)
		}
	}
}

// TestPicture looks into the pictures of a violation and of a legal anomaly.
func TestPicture(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "album.txt", album)
	write(t, "lost.txt", "a write n 0\na swap n 0 1\nb swap n 0 2\n")
	write(t, "half.txt", "a begin\na write x 1\na write y 1\na commit\nb read x 1\nb read y -\n")
	for _, c := range [][2]string{
		{"album.txt", "read photo = nothing"}, {"lost.txt", "anomaly lost-update"},
		{"lost.txt", "T2 swap"}, {"half.txt", "T1 write"}, // the labels of the explanation
	} {
		name, want := c[0], c[1]
		if _, stderr, _ := run(t.Context(), t, "", name, "--picture", "p.html"); !strings.Contains(read(t, "p.html"), want) {
			t.Errorf("the picture of %s lacks %q; %s", name, want, stderr)
		}
	}
}

func TestWords(t *testing.T) {
	got := replaceAPINamesWithFlags(`checker: the key "a \"Limits.Steps" needs more; raise Limits.Steps`)
	if got != `the key "a \"Limits.Steps" needs more; raise --steps` {
		t.Error(got)
	}
	t.Chdir(t.TempDir())
	for _, args := range [][]string{{"\x1b[2J"}, {"\x1b[2J", "b"}, {"--\x1b[2J"}, {"convert", "a", "\x1b[2J"}} {
		stdout, stderr, _ := run(t.Context(), t, "", args...)
		if said := stdout + stderr; strings.Contains(said, "\x1b") || !strings.Contains(said, `\x1b[2J`) {
			t.Errorf("%q: %q", args, said)
		}
	}
}
