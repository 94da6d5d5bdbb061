package format

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// specimen returns a valid history in a random format.
func specimen(random *rand.Rand) string {
	if random.IntN(4) == 0 {
		return golden[random.IntN(len(golden))].content
	}
	f := append(slices.Clone(written), Cobra)[random.IntN(len(written)+1)]
	h := randomHistory(random, f)
	if random.IntN(2) == 0 {
		makeSerial(&h)
	}
	h, _ = Adapt(f, h)
	var b strings.Builder
	if f == Cobra {
		w := bufferedPrinter{bufio.NewWriter(&b)}
		writeCobra(w, h, h.Transactions(), cobraWriterIDsByVersion(h, h.Transactions()), false)
		_ = w.Flush()
	} else if err := Write(&b, f, h); err != nil {
		panic(err)
	}
	return b.String()
}

// makeSerial makes each read return the last write, so that only a mutation can break the history.
func makeSerial(h *checker.History) {
	registers, lists := make(map[string]string), make(map[string][]string)
	for i := range h.Operations {
		switch op := &h.Operations[i]; {
		case op.Outcome != checker.Acknowledged:
		case op.Kind == checker.Read:
			op.Version = registers[op.Key]
		case op.Kind == checker.ReadList:
			op.List = checker.NewList(lists[op.Key]...)
		case op.Kind == checker.Append:
			op.Version = strconv.Itoa(100 + i)
			lists[op.Key] = append(lists[op.Key], op.Version)
		case op.Kind == checker.Swap:
			op.Expected, registers[op.Key] = registers[op.Key], op.Version
		default:
			registers[op.Key] = op.Version
		}
	}
}

// mutate cuts a file, drops, doubles or swaps lines, or changes a byte.
func mutate(random *rand.Rand, content string) string {
	if content == "" {
		return content
	}
	rows, b := strings.SplitAfter(content, "\n"), []byte(content)
	if len(rows) < 3 { // pieces stand for the lines of a binary file
		rows = nil
		for piece := range slices.Chunk(b, []int{9, 18, 25, 33}[random.IntN(4)]) {
			rows = append(rows, string(piece))
		}
	}
	i, j, at := random.IntN(len(rows)), random.IntN(len(rows)), random.IntN(len(b))
	switch random.IntN(6) {
	case 0:
		return content[:at]
	case 1:
		rows = slices.Delete(rows, i, i+1)
	case 2:
		rows = slices.Insert(rows, j, rows[i])
	case 3:
		rows[i], rows[j] = rows[j], rows[i]
	case 4:
		b[at] ^= 1 << random.IntN(8)
		return string(b)
	default:
		const telling = "[]{}()\"\\#:;,-=_ \n\r\x00\x1b\xff019"
		b[at] = telling[random.IntN(len(telling))]
		return string(b)
	}
	return strings.Join(rows, "")
}

// checkMutant reads and checks a file. It returns the kind of result, and an error if that result is not allowed.
func checkMutant(content string, allowTruncated bool) (ending string, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	var said strings.Builder
	_, eachErr := readEach(strings.NewReader(content))
	h, r, err := readAll(content, allowTruncated)
	for _, err := range []error{eachErr, err} {
		if placed := (*Error)(nil); err != nil && !errors.As(err, &placed) && !errors.Is(err, ErrEmpty) {
			return "", fmt.Errorf("an error without a place: %w", err)
		}
		fmt.Fprintln(&said, err)
	}
	if ending = "located error"; err == nil {
		fmt.Fprintln(&said, r.Warnings())
		report, err := checker.Judge(h, checker.Options{Limits: checker.Limits{Steps: 100_000}})
		if ending = report.Status().String(); errors.Is(err, checker.ErrMalformed) {
			ending = "malformed"
			fmt.Fprintln(&said, err)
		} else if err != nil {
			return "", err
		} else if err := report.Explain(&said, h); err != nil {
			return "", err
		}
	}
	if strings.ContainsFunc(said.String(), func(r rune) bool { return r != '\n' && unicode.IsControl(r) }) {
		return "", fmt.Errorf("a control character in %q", said.String())
	}
	return ending, nil
}

// TestMutants checks that each damaged file yields a verdict or an error with a position. SEQUITUR_FORMAT_MUTANTS
// sets the number of files.
func TestMutants(t *testing.T) {
	tier.Slow(t)
	count, err := strconv.Atoi(os.Getenv("SEQUITUR_FORMAT_MUTANTS"))
	if err != nil {
		count = 4000
	}
	endings, failures := make(map[string]int), 0
	for seed := 0; seed < count && failures < 5; seed++ {
		random := rand.New(rand.NewPCG(uint64(seed), 4))
		content := specimen(random)
		switch random.IntN(40) {
		case 0:
			content = gzipped(content)
		case 1:
			content = zstded(content)
		case 2:
			content = inUTF16(content, false)
		}
		for range 1 + random.IntN(2)*random.IntN(4) {
			content = mutate(random, content)
		}
		hang := time.AfterFunc(time.Minute, func() { panic(fmt.Sprintf("seed %d hangs: %q", seed, content)) })
		ending, err := checkMutant(content, random.IntN(3) == 0)
		hang.Stop()
		if endings[ending]++; err != nil {
			failures++
			t.Errorf("seed %d: %v\n%q", seed, err, content)
		}
	}
	t.Log(endings)
	if endings["located error"] < count/10 || endings["violated"] < count/20 ||
		endings["holds"]+endings["undecided"] < count/50 {
		t.Errorf("the endings are too much alike: %v", endings)
	}
}
