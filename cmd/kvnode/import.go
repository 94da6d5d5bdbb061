package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/base/timestamp"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const (
	importWorkers          = mostImportRequests // each writes its share of the keys in order
	importLinesPerRequest  = 64                 // lines in a batch, for each request in the window; a batch finishes before the next one starts
	importBatchBytes       = 64 << 20           // a batch also ends at this size
	importProgressInterval = 10 * time.Second   // time between two progress messages
	maxReportedLines       = 20                 // number of bad lines that are reported individually
	maxLeadingBadLines     = 100                // the import stops after this many bad lines without a good one
)

const inputFormatHint = `expected objects such as {"key":"a","value":1}, one per line or in an array`

const timeZoneHint = "pass the zone of the times, as in --time-zone UTC"

func newImportCommand(env environment) *cobra.Command {
	var mode importMode
	var from uint64
	var zoneName string
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "import URL FILE|-",
		Short: "Import keys and values from JSON lines",
		Long: `import reads lines such as {"key":"a","value":1} from FILE, or from standard input if FILE is -, and writes them to
the cluster. A JSON array of such objects also works. URL can be any node. Existing keys are overwritten, and if
several lines have the same key, the last one wins.

With "ttl":60 a key expires after that many seconds, and with "expires" at the given time. If that time has passed by
the cluster's clock, the line is left out, and cancels the earlier lines of its key. A time without a zone, as MySQL
prints it, requires --time-zone. Leases are left out too, since their fencing tokens would become valid again.

Invalid lines, such as those with unknown fields, are reported with their line numbers and skipped; the exit code is
then 1. It is also 1 if the input is empty, or is an export that lacks its last line.

Each line is written as by kvnode put, so the import stops if there is no quorum. With --consistency available it needs
none, but stops at a write whose outcome is unknown.

With --skip-existing, import only creates keys, so the first line of a key wins. That always needs a quorum. With
--dry-run, it writes nothing, and lists the keys that it would create, overwrite or delete.

An interrupted import prints the --from-line with which to resume.
A line that is imported again overwrites any write of its key in between.`,
		Args: exactArgs(2, "import requires a node URL (http://host:port) and a file name, or - for standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if from == 0 {
				return usagef("--from-line must be at least 1, got 0")
			}
			if timeout <= 0 {
				return usagef("--timeout must be positive, got %v", timeout)
			}
			zone, err := parseTimeZone(zoneName)
			if err != nil {
				return err
			}
			settings := settingSource{cmd, env.getenv}
			consistency, err := settings.consistency(env.stderr)
			if err != nil {
				return err
			}
			web, url, err := settings.newClientForNode(args[0], importWorkers)
			if err != nil {
				return err
			}
			writer, err := newImportClient(web, url, consistency, timeout)
			if err != nil {
				return err
			}
			defer writer.store.Close()
			name := "standard input"
			file := cmd.InOrStdin()
			if args[1] != stdioName {
				name = args[1]
				opened, err := os.Open(name)
				if err != nil {
					return usageError{err}
				}
				defer opened.Close()
				file = opened
			}
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			imp := &importer{
				stdout:   env.stdout,
				stderr:   env.stderr,
				writer:   writer,
				window:   newImportWindow(consistency),
				name:     name,
				fromLine: from,
				zone:     zone,
				mode:     mode,
			}
			return imp.run(ctx, file)
		},
	}
	command.Flags().BoolVar(&mode.dryRun, "dry-run", false, "list the changes, and write nothing")
	command.Flags().BoolVar(&mode.skipExisting, "skip-existing", false, "neither overwrite nor delete the keys that exist")
	command.Flags().Uint64Var(&from, "from-line", 1, "skip the objects that begin before line `N`")
	command.Flags().StringVar(&zoneName, "time-zone", "", "`ZONE` of the times that have none: UTC, an offset such as +01:00, or a name such as Europe/Berlin")
	command.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "time limit of a write, including retries; a large value gets more")
	addSettingFlags(command, []setting{consistencySetting})
	addClientFlags(command)
	return command
}

// parseTimeZone parses the value of --time-zone. It returns nil if name is empty.
func parseTimeZone(name string) (*time.Location, error) {
	if name == "" {
		return nil, nil
	}
	zone, err := timestamp.ParseZone(name)
	if err != nil && strings.Contains(name, "/") {
		zone, err = time.LoadLocation(name)
	}
	if err != nil {
		return nil, usagef("--time-zone is %q; UTC, an offset such as +01:00, or a name in this machine's zone database such as Europe/Berlin is expected", name)
	}
	return zone, nil
}

// importer holds the state of kvnode import while it imports one file.
type importer struct {
	stdout, stderr io.Writer
	writer         *importClient
	window         *importWindow
	name           string
	mode           importMode
	fromLine       uint64
	zone           *time.Location // of times without one; nil rejects them

	seed     maphash.Seed
	sessions [importWorkers]context.Context  // the session of each worker, so that the last line for a key wins
	written  [importWorkers]map[uint64]int64 // when the keys that each worker has written expire, in Unix seconds, by their hashes

	isBackup bool // the input is a backup instead of JSON
	objects  jsonObjectSplitter
	exports  exportCounter
	batches  [importWorkers][]importEntry // the entries of the current batch, indexed by worker

	items    uint64 // objects and runs of other text
	line     uint64 // number of the last line read
	done     uint64 // all lines up to this one have been imported or skipped
	skipped  uint64 // lines that could not be imported
	problems uint64 // reports of skipped input, each of one or more lines
	rejected uint64 // skipped lines that the cluster rejected
	zoneless uint64 // skipped objects whose time has no zone

	effects map[importEffect]uint64 // the number of all other lines
}

// importEntry is a parsed input line.
type importEntry struct {
	httpnode.Entry
	line       uint64
	hash       uint64 // of the key
	isRepeated bool   // an earlier line has written the key
}

func (imp *importer) run(ctx context.Context, file io.Reader) error {
	text, err := lines.NewScanner(file)
	if err != nil {
		return fmt.Errorf("%s cannot be imported: %w", imp.name, err)
	}
	writing, stopWriting := context.WithCancelCause(ctx)
	defer stopWriting(nil)
	for worker := range imp.sessions {
		imp.sessions[worker] = client.WithSession(writing)
		imp.written[worker] = map[uint64]int64{}
	}
	imp.effects = map[importEffect]uint64{}
	imp.seed = maphash.MakeSeed()
	imp.objects.emit = imp.assignToWorker
	lastProgress := time.Now()
	for more := true; more; {
		more = imp.readBatch(text)
		if imp.isBackup {
			return fmt.Errorf("%s is a backup; to import its keys, run kvnode export FILE | kvnode import URL -", imp.name)
		}
		if err := imp.sendBatch(writing, stopWriting); err != nil {
			return imp.errorWithResumeLine(ctx, err)
		}
		imp.done = imp.objects.lastFinishedLine(imp.line)
		if len(imp.effects) == 0 && imp.problems >= maxLeadingBadLines {
			return fmt.Errorf("import stopped: none of the first %d lines of %s could be imported; %s", imp.skipped, imp.name, imp.explainWhyNoLineWasImported())
		}
		if time.Since(lastProgress) > importProgressInterval {
			lastProgress = time.Now()
			fmt.Fprintf(imp.stderr, "%s: line %s\n", imp.name, words.Grouped(imp.done))
		}
	}
	if err := text.Err(); err != nil {
		return imp.errorWithResumeLine(ctx, fmt.Errorf("%s cannot be read: %w", imp.name, err))
	}
	if imp.items == 0 && !imp.objects.hadArray {
		return fmt.Errorf("%s is empty, so nothing was imported; if it is an export, that has failed or has selected no keys", imp.name)
	}
	if imp.fromLine > imp.line+1 {
		return usagef("--from-line is %d, but %s ends with line %s", imp.fromLine, imp.name, words.Grouped(imp.line))
	}
	imp.mode.printSummary(imp.stdout, imp.name, imp.effects)
	switch {
	case imp.exports.open > 0:
		return fmt.Errorf("%s is an incomplete export: it ends with line %s, which is not marked as the last; repeat the export and the import. "+
			`If you have removed lines on purpose, also remove the marks, with tr -d '\t'`, imp.name, words.Grouped(imp.line))
	case imp.skipped > 0 && len(imp.effects) == 0:
		return fmt.Errorf("no line of %s could be imported; %s", imp.name, imp.explainWhyNoLineWasImported())
	case imp.skipped > 0:
		return fmt.Errorf("skipped %s of %s; see above", words.Counted(imp.skipped, "line"), imp.name)
	}
	return nil
}

// explainWhyNoLineWasImported explains why no line could be imported: the cluster rejected every line, the times have no
// zone, or the input has the wrong format.
func (imp *importer) explainWhyNoLineWasImported() string {
	if imp.rejected == imp.skipped {
		return "the cluster rejected them; see above"
	}
	if imp.zoneless > 0 {
		return timeZoneHint
	}
	return inputFormatHint
}

// formatLineCountWithVerb returns "n lines" followed by the singular or plural form of a verb phrase.
func formatLineCountWithVerb(n uint64, singular, plural string) string {
	if n != 1 {
		singular = plural
	}
	return words.Counted(n, "line") + " " + singular
}

// errorWithResumeLine returns the error for an import that stopped early. The message includes the line from which the
// user can resume.
func (imp *importer) errorWithResumeLine(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = errInterrupted
	}
	if imp.mode.dryRun || errors.As(err, new(accessDeniedError)) && len(imp.effects) == 0 {
		return fmt.Errorf("%w; nothing was imported from %s", err, imp.name)
	}
	next := max(imp.done+1, imp.fromLine)
	return fmt.Errorf("%w; %s is imported up to, but not including, line %d; resume with --from-line %d",
		err, imp.name, next, next)
}

// beginsBackup reports whether line is the first line of a backup.
func beginsBackup(line []byte) bool {
	_, err := backup.NewReader(bytes.NewReader(line))
	return !errors.Is(err, backup.ErrForeign)
}

// readBatch reads the next batch of lines. It returns false at the end of the input. Lines before --from-line are
// scanned too, because they determine which objects and arrays are open.
func (imp *importer) readBatch(file *bufio.Scanner) (more bool) {
	for left, size := importLinesPerRequest*imp.window.size(), 0; left > 0 && size < importBatchBytes; left-- {
		if !file.Scan() {
			if file.Err() == nil {
				imp.reportUnterminatedInput()
			}
			return false
		}
		imp.line++
		text := file.Bytes()
		size += len(text)
		switch {
		case lines.IsTooLong(text):
			imp.objects.addTooLongLine(imp.line)
			continue
		case imp.line == 1 && beginsBackup(text):
			imp.isBackup = true
			return false
		case imp.line == 1:
			text = bytes.TrimPrefix(text, []byte("\ufeff"))
		}
		imp.objects.addLine(imp.line, text)
	}
	return true
}

// reportUnterminatedInput is called at the end of the input. If a JSON object or array is still open, it reports that
// as a skipped line.
func (imp *importer) reportUnterminatedInput() {
	imp.objects.flush()
	if imp.objects.arrays > 0 {
		imp.skipLine(imp.line, "the file ends inside an array; it may be truncated")
	}
}

// assignToWorker parses one JSON object of the input and assigns it to an import worker. All objects with the same key
// go to the same worker.
func (imp *importer) assignToWorker(item inputItem) {
	imp.items++
	imp.exports.add(item.text)
	line := item.began
	read, err := httpnode.ReadEntryInZone(item.text, imp.zone)
	hash := maphash.String(imp.seed, read.Key)
	worker := hash % importWorkers
	if line < imp.fromLine && err == nil { // an earlier run has written it, unless it had expired
		imp.written[worker][hash] = expiryOf(&read)
	}
	unixTime, isUnixTime := unixTimeIn(read.TTL)
	switch {
	case item.ended < imp.fromLine:
	case item.tooLong:
		imp.skipLines(line, item.ended, fmt.Sprintf("the line or object is longer than %d MiB; put each object on its own line", lines.MaxLength>>20))
	case err != nil:
		imp.skipInvalidItem(item, err)
	case line < imp.fromLine:
		if item.ended > imp.fromLine { // a resumed import may begin on the last line of an imported object
			imp.skipLines(line, item.ended, "--from-line is in the middle of this object")
		}
	case isUnixTime && read.Expires.IsZero():
		imp.skipLines(line, item.ended, "the time to live looks like the Unix time "+unixTime.Format(time.RFC3339)+`; give the time in the field "expires"`)
	default:
		imp.batches[worker] = append(imp.batches[worker], importEntry{Entry: read, line: line, hash: hash})
	}
}

// expiryOf returns the expiry time of e in Unix seconds, or the largest integer if it has none.
func expiryOf(e *httpnode.Entry) int64 {
	if e.Expires.IsZero() {
		return math.MaxInt64
	}
	return e.Expires.Unix()
}

// skipInvalidItem reports an item that is not a valid entry, and whether it may contain other entries.
func (imp *importer) skipInvalidItem(item inputItem, err error) {
	reason := userFacingErrorText(err)
	if errors.Is(err, timestamp.ErrNoZone) {
		imp.zoneless++
		reason += "; " + timeZoneHint
	}
	if !utf8.Valid(item.text) {
		reason += "; save the file as UTF-8"
	}
	if n := bytes.Count(item.text, []byte(`"key"`)); n > 1 {
		reason += fmt.Sprintf("; the skipped text may contain %d entries", n)
	}
	imp.skipLines(item.began, item.ended, reason)
}

func (imp *importer) skipLine(line uint64, reason string) { imp.skipLines(line, line, reason) }

func (imp *importer) skipLines(first, last uint64, reason string) {
	imp.skipped += last - first + 1
	imp.problems++
	if imp.problems <= maxReportedLines {
		where := fmt.Sprintf("line %d", first)
		if last > first {
			where = fmt.Sprintf("lines %d to %d", first, last)
		}
		fmt.Fprintf(imp.stderr, "%s: %s: %s\n", imp.name, where, reason)
	} else if imp.problems == maxReportedLines+1 {
		fmt.Fprintf(imp.stderr, "%s: further skipped lines are counted but not listed\n", imp.name)
	}
}

// sendBatch writes the current batch. It returns an error only if the import cannot continue; entries that the cluster
// rejects are skipped. cancel cancels ctx, from which the sessions are derived.
func (imp *importer) sendBatch(ctx context.Context, cancel context.CancelCauseFunc) error {
	hasEntries := slices.ContainsFunc(imp.batches[:], func(batch []importEntry) bool { return len(batch) > 0 })
	if hasEntries && imp.writer.clock.readAt.IsZero() {
		if err := imp.writer.readClock(ctx); err != nil {
			return err
		}
	}
	var sending sync.WaitGroup
	var counting sync.Mutex
	var preview []string
	for worker := range imp.batches {
		sending.Go(func() {
			for _, e := range imp.batches[worker] {
				var effect importEffect
				var err error
				e.isRepeated = imp.written[worker][e.hash] > imp.writer.clock.now().Unix()
				imp.window.run(len(e.Value), func() { effect, err = imp.writer.write(imp.sessions[worker], e, imp.mode) })
				if err != nil && !errors.As(err, new(invalidRequestError)) {
					cancel(err) // only the first error is kept as the cause
					return
				}
				if effect == effectCreate || effect == effectOverwrite {
					imp.written[worker][e.hash] = expiryOf(&e.Entry)
				}
				counting.Lock()
				if err != nil {
					imp.rejected++
					imp.skipLine(e.line, err.Error())
				} else {
					imp.effects[effect]++
				}
				if effect == effectLease && imp.effects[effect] <= maxReportedLines {
					fmt.Fprintf(imp.stderr, "%s: line %d: %.100q is a lease, and is left out\n", imp.name, e.line, e.Key)
				}
				if imp.mode.dryRun && effect != effectNone && effect != effectLease {
					preview = append(preview, fmt.Sprintf("%s %q\n", effect, e.Key))
				}
				counting.Unlock()
			}
		})
	}
	sending.Wait()
	slices.Sort(preview)
	for _, line := range preview {
		fmt.Fprint(imp.stdout, line)
	}
	imp.batches = [importWorkers][]importEntry{}
	return context.Cause(ctx)
}
