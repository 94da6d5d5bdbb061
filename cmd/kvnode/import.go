package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const (
	importWorkers          = 16               // concurrent PUTs
	importBatch            = 1024             // lines per batch; a batch finishes before the next one starts
	importProgressInterval = 10 * time.Second // between progress lines
	maxReportedLines       = 20               // bad lines that are reported individually
	maxLeadingBadLines     = 100              // this many bad lines before any good one mean the wrong file
)

const inputFormatHint = `expected objects such as {"key":"a","value":1}, one per line or in an array`

func newImportCommand(env environment) *cobra.Command {
	var from uint64
	command := &cobra.Command{
		Use:   "import URL FILE|-",
		Short: "Import keys and values from JSON lines",
		Long: `import reads lines such as {"key":"a","value":1} from FILE, or from standard input if FILE is -, and writes them to
the cluster. A JSON array of such objects also works. URL can be any node. Existing keys are overwritten, and if
several lines have the same key, the last one wins.

With "ttl":60 a key expires after that many seconds, and with "expires" at the given time. If that time has passed, the
key is deleted. Invalid lines are reported with their line numbers and skipped; the exit code is then 1.

An interrupted import prints the --from-line with which to resume. Importing a line twice is harmless.`,
		Args: exactArgs(2, "import requires a node URL (http://host:port) and a file name, or - for standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if from == 0 {
				return usagef("--from-line must be at least 1, got 0")
			}
			store, err := settingSource{cmd, env.getenv}.endpoint(args[0], importWorkers)
			if err != nil {
				return err
			}
			defer store.close()
			name, file := "standard input", cmd.InOrStdin()
			if args[1] != "-" {
				name = args[1]
				opened, err := os.Open(name)
				if err != nil {
					return usageError{err}
				}
				defer opened.Close()
				file = opened
			}
			ctx, stop := untilSignal(cmd.Context())
			defer stop()
			i := &importer{env: env, store: store, name: name, from: from, seed: maphash.MakeSeed(), lastProgress: time.Now()}
			i.objects.emit = i.dispatch
			return i.run(ctx, file)
		},
	}
	command.Flags().Uint64Var(&from, "from-line", 1, "skip the lines before line `N`")
	addClientFlags(command)
	return command
}

// importer imports one file.
type importer struct {
	env          environment
	store        *endpoint
	name         string
	from         uint64
	seed         maphash.Seed
	tokens       [importWorkers]string // causal token of each worker, so that the last line for a key wins
	lastProgress time.Time

	objects objectSplitter
	batches [importWorkers][]entry // the current batch, by worker

	line     uint64 // number of the last line read
	done     uint64 // all lines up to this one are finished
	written  uint64 // lines whose value was stored
	skipped  uint64 // lines that could not be imported
	rejected uint64 // skipped lines that the cluster rejected
	expired  uint64 // lines that had expired, so their key was deleted
}

// entry is a parsed input line.
type entry struct {
	line uint64
	httpnode.Entry
}

func (i *importer) run(ctx context.Context, file io.Reader) error {
	text, err := lines.New(file)
	if err != nil {
		return fmt.Errorf("%s cannot be imported: %w", i.name, err)
	}
	for more := true; more; {
		more = i.read(text)
		if err := i.send(ctx); err != nil {
			return i.interrupted(ctx, err)
		}
		i.done = i.objects.done(i.line)
		if i.written+i.expired == 0 && i.skipped >= maxLeadingBadLines {
			return fmt.Errorf("import stopped: none of the first %d lines of %s could be imported; %s", i.skipped, i.name, i.hint())
		}
		if time.Since(i.lastProgress) > importProgressInterval {
			i.lastProgress = time.Now()
			fmt.Fprintf(i.env.stderr, "%s: line %s\n", i.name, words.Grouped(i.done))
		}
	}
	if err := text.Err(); err != nil {
		return i.interrupted(ctx, fmt.Errorf("%s cannot be read: %w", i.name, err))
	}
	if i.from > i.line+1 {
		return usagef("--from-line is %d, but %s ends with line %s", i.from, i.name, words.Grouped(i.line))
	}
	fmt.Fprintf(i.env.stdout, "%s: %s imported\n", i.name, words.Counted(i.written, "line"))
	if i.expired > 0 {
		fmt.Fprintf(i.env.stdout, "%s: %s deleted\n", i.name, linesWithVerb(i.expired, "had expired, so its key was", "had expired, so their keys were"))
	}
	if n := i.store.unknown.Load(); n > 0 {
		fmt.Fprintf(i.env.stderr, "%s: %s again, because the outcome of the first attempt was unknown. A paused node may apply that attempt late, "+
			"over newer values; in that case, import the file again\n", i.name, linesWithVerb(uint64(n), "was written", "were written"))
	}
	switch {
	case i.skipped > 0 && i.written+i.expired == 0:
		return fmt.Errorf("no line of %s could be imported; %s", i.name, i.hint())
	case i.skipped > 0:
		return fmt.Errorf("skipped %s of %s; see above", words.Counted(i.skipped, "line"), i.name)
	}
	return nil
}

// hint explains why no line could be imported: the cluster rejected them all, or their format is wrong.
func (i *importer) hint() string {
	if i.rejected == i.skipped {
		return "the cluster rejected them; see above"
	}
	return inputFormatHint
}

// linesWithVerb returns "n lines" followed by the singular or plural form of a verb phrase.
func linesWithVerb(n uint64, one, several string) string {
	if n != 1 {
		one = several
	}
	return words.Counted(n, "line") + " " + one
}

// interrupted returns the error for an import that stopped early. It includes the line to resume from.
func (i *importer) interrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	if errors.As(err, new(deniedError)) && i.written+i.expired == 0 {
		return fmt.Errorf("%w; nothing was imported from %s", err, i.name)
	}
	next := max(i.done+1, i.from)
	return fmt.Errorf("%w; %s is imported up to, but not including, line %d; resume with --from-line %d",
		err, i.name, next, next)
}

// read reads the next batch of lines. It returns false at the end of the input.
func (i *importer) read(file *bufio.Scanner) (more bool) {
	for range importBatch {
		if !file.Scan() {
			if file.Err() == nil {
				i.end()
			}
			return false
		}
		i.line++
		text := file.Bytes()
		switch {
		case i.line < i.from:
			continue
		case lines.IsTooLong(text):
			i.skip(i.line, fmt.Sprintf("the line is longer than %d MiB; put each object on its own line", lines.MaxLength>>20))
			continue
		case i.line == 1:
			text = bytes.TrimPrefix(text, []byte("\ufeff"))
		case i.line == i.from: // the line may begin with the end of a finished object
			text = bytes.TrimLeft(text, "}], \t")
			i.objects.arrays = 1 // the line may be inside an array, so accept a closing bracket
		}
		i.objects.add(i.line, text)
	}
	return true
}

// end reports an object or array that is still open at the end of the file.
func (i *importer) end() {
	if i.objects.depth > 0 {
		i.objects.end(nil)
	}
	if i.objects.arrays > 0 && i.from == 1 {
		i.skip(i.line, "the file ends inside an array; it may be truncated")
	}
}

// dispatch parses an object and assigns it to a worker. All objects with the same key go to the same worker.
func (i *importer) dispatch(line uint64, text []byte) {
	read, err := httpnode.ReadEntry(text)
	if err != nil {
		reason := userMessage(err)
		if !utf8.Valid(text) {
			reason += "; save the file as UTF-8"
		}
		i.skip(line, reason)
		return
	}
	if max(time.Until(read.Expires), read.TTL) > httpnode.MaxTTL {
		i.skip(line, fmt.Sprintf("the key expires more than %.0f years from now", httpnode.MaxTTL.Hours()/24/365))
		return
	}
	worker := maphash.String(i.seed, read.Key) % importWorkers
	i.batches[worker] = append(i.batches[worker], entry{line: line, Entry: read})
}

func (i *importer) skip(line uint64, reason string) {
	if i.skipped++; i.skipped <= maxReportedLines {
		fmt.Fprintf(i.env.stderr, "%s: line %d: %s\n", i.name, line, reason)
	} else if i.skipped == maxReportedLines+1 {
		fmt.Fprintf(i.env.stderr, "%s: further skipped lines are counted but not listed\n", i.name)
	}
}

// request returns the request that imports e. An expired entry deletes its key, as if it had been written in time,
// because an earlier line or the cluster may have an older value. shift is added to the remaining time to live.
func (e *entry) request(shift time.Duration) (method, body string) {
	left := e.TTL
	if !e.Expires.IsZero() {
		if time.Until(e.Expires) <= 0 {
			return http.MethodDelete, ""
		}
		left = max(time.Until(e.Expires.Truncate(time.Second))+shift, 1)
	}
	ttl := "null"
	if left > 0 {
		ttl = strconv.FormatInt(int64(math.Ceil(left.Seconds())), 10)
	}
	return http.MethodPut, `{"ttl":` + ttl + `,"value":` + string(e.Value) + `}`
}

// put writes an entry, or deletes its key. It preserves the second in which the key expires, so that repeated exports
// and imports do not shift it: if the expiry that the node computes is one second off, put writes the entry again.
func (i *importer) put(ctx context.Context, e *entry, token string) (method, seen string, err error) {
	shift := time.Duration(0)
	for range 3 {
		var body string
		var text []byte
		method, body = e.request(shift)
		text, token, err = i.store.send(ctx, method, keysPath+url.PathEscape(e.Key), body, token)
		var answer struct{ Expires time.Time }
		if err != nil || method == http.MethodDelete || e.Expires.IsZero() || json.Unmarshal(text, &answer) != nil {
			break
		}
		off := e.Expires.Truncate(time.Second).Sub(answer.Expires.Truncate(time.Second))
		if off.Abs() != time.Second { // a larger offset is clock skew; then the remaining time to live counts
			break
		}
		shift += off
	}
	return method, token, err
}

// send writes the current batch. It returns an error only if the import cannot continue; entries that the cluster
// rejects are skipped.
func (i *importer) send(parent context.Context) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	var sending sync.WaitGroup
	var counting sync.Mutex
	for worker := range i.batches {
		sending.Go(func() {
			for _, e := range i.batches[worker] {
				method, token, err := i.put(ctx, &e, i.tokens[worker])
				if err != nil && !errors.As(err, new(rejectedError)) {
					cancel(err) // the first cause wins
					return
				}
				if err == nil {
					i.tokens[worker] = token
				}
				counting.Lock()
				switch {
				case err != nil:
					i.rejected++
					i.skip(e.line, err.Error())
				case method == http.MethodDelete:
					i.expired++
				default:
					i.written++
				}
				counting.Unlock()
			}
		})
	}
	sending.Wait()
	i.batches = [importWorkers][]entry{}
	return context.Cause(ctx)
}
