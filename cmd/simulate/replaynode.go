package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

func newReplayNodeCommand() *cobra.Command {
	var request, key, until string
	c := &cobra.Command{
		Use:   "replay-node FILE|DIR",
		Short: "Replay the recording of a real node and explain its responses",
		Long: `replay-node reruns a node from a recording made by "kvnode --record", and checks that it behaves
identically. Given a directory, it uses the newest recording, or the newest one that contains the
request given by --request.

  simulate replay-node DIR                  print a summary and the slowest requests
  simulate replay-node DIR --key cart-7     list every request for a key
  simulate replay-node DIR --request ID     explain one response, including any waits; ID is the
                                            request's X-Request-Id or its number
  simulate replay-node DIR --until 90s      print the node's state at a given time

Exit codes:
  0  the replay matches the recording
  1  the replay differs or panics
  2  bad usage or input`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("expected one recording file, or the directory given to kvnode --record")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			path, err := newestRecording(args[0], request)
			if err != nil {
				return err
			}
			r := nodeReplay{File: path, key: key}
			if err := r.openRecording(until, request); err != nil {
				return fmt.Errorf("%s: %w", path, trimPackagePrefixes(err))
			}
			failed := r.run()
			if request != "" && until == "" && len(r.Told) == 0 && failed == nil {
				return fmt.Errorf("%s: request %s is not among the %s that were replayed", path, request, words.Counted(r.Requests, "request"))
			}
			asJSON, _ := c.Flags().GetBool("json")
			if err := r.printResult(c.OutOrStdout(), asJSON); err != nil {
				return fmt.Errorf("cannot write the result: %w", err)
			}
			if errors.Is(failed, recording.ErrDamaged) {
				return fmt.Errorf("%s: %w", path, trimPackagePrefixes(failed))
			}
			if failed != nil {
				return command.Exit(command.ExitViolated)
			}
			return nil
		},
	}
	c.Flags().StringVar(&request, "request", "", "explain the response to the request with this X-Request-Id or number (`ID`)")
	c.Flags().StringVar(&key, "key", "", "list every request for `KEY`")
	c.Flags().StringVar(&until, "until", "", "stop at `TIME` and print the state; a duration since the start (90s) or a UTC time (15:04:05.250)")
	return c
}

// trimPackagePrefixes removes the prefixes "recording: " and "core: " from the message of err and of the errors that
// it wraps. A message may also end with one of these words.
func trimPackagePrefixes(err error) error {
	parts := slices.DeleteFunc(strings.Split(err.Error(), ": "), func(part string) bool { return part == "recording" || part == "core" })
	return errors.New(strings.Join(parts, ": "))
}

// newestRecording returns the recording file to replay. If path is a file, that is path itself. In a directory, it is
// the newest file that contains the named request, or else the newest file, provided that all files are from the same
// node.
func newestRecording(path, request string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return path, err
	}
	files, err := filepath.Glob(filepath.Join(path, "*"+recording.Extension))
	if err != nil || len(files) == 0 {
		return "", fmt.Errorf("%s contains no recording (*%s); create one with kvnode --record %s", path, recording.Extension, path)
	}
	split := func(file string) (node, begun string) {
		node, begun, _ = strings.Cut(filepath.Base(file), "_")
		return node, begun
	}
	slices.SortFunc(files, func(a, b string) int { // the newest first
		_, first := split(a)
		_, second := split(b)
		return strings.Compare(second, first)
	})
	if request != "" {
		for _, file := range files {
			if recordingHasRequest(file, request) {
				return file, nil
			}
		}
		if _, err := strconv.ParseUint(request, 10, 64); err != nil { // a number may be a request ID in the recording
			return "", requestNotFoundError(request)
		}
	}
	newest := make(map[string]bool)
	var names []string
	for _, file := range files {
		if node, _ := split(file); !newest[node] {
			newest[node] = true
			names = append(names, "\n  "+file)
		}
	}
	if len(names) > 1 {
		slices.Sort(names)
		return "", fmt.Errorf("%s contains recordings of %d nodes; choose one:%s", path, len(names), strings.Join(names, ""))
	}
	return files[0], nil
}

func requestNotFoundError(request string) error {
	return fmt.Errorf("request %q not found; use the X-Request-Id of its response, or a number listed by --key. A request is missing "+
		"if it arrived outside the recorded period, or in the last second (not yet on disk), or was not a key operation", request)
}

// recordingHasRequest reports whether a recording contains a request with this name.
func recordingHasRequest(path, name string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	ids, err := recording.FindRequestsByName(file, name)
	return err == nil && len(ids) > 0
}

// nodeReplay is the state of replaying one node's recording. Its exported fields are the JSON result.
type nodeReplay struct {
	File     string    `json:"file"`
	Address  string    `json:"address"`
	Program  string    `json:"recorded-by"`
	Began    time.Time `json:"began"`
	Records  int       `json:"records-at-start"`
	Inputs   uint64    `json:"inputs"`
	Messages uint64    `json:"messages"`
	Requests uint64    `json:"requests"`
	Waited   uint64    `json:"requests-that-waited"`
	Digests  uint64    `json:"digests-compared"`
	Recorded float64   `json:"recorded-seconds"`
	Replayed float64   `json:"replayed-seconds"`
	End      string    `json:"end"`               // why the recording, or the replay, ends
	Differs  string    `json:"differs,omitempty"` // how the replay differs from the recording

	// Obsolete counts, by name, the messages that the replay skipped because this release has no equivalent.
	Obsolete map[string]uint64 `json:"obsolete-messages,omitempty"`

	Longest []*requestTrace `json:"waited-longest"`
	Told    []*requestTrace `json:"told"` // selected by --request or --key
	State   *nodeSnapshot   `json:"state,omitempty"`

	player       *recording.Replayer
	key          string
	wanted       map[core.RequestID]bool
	until        time.Duration // time since the start at which to stop; 0 to replay everything
	pending      map[core.RequestID]*requestTrace
	tracing      []*requestTrace // the pending requests that are traced
	awaitingSync []*requestTrace // traced requests whose responses wait for a sync
}

// maxSlowestRequests is how many of the slowest requests are listed in the output.
const maxSlowestRequests = 5

func (r *nodeReplay) openRecording(until, request string) error {
	file, err := os.Open(r.File)
	if err != nil {
		return err
	}
	r.wanted = make(map[core.RequestID]bool)
	if request != "" {
		ids, err := recording.FindRequestsByName(file, request)
		if err != nil {
			return err
		}
		if len(ids) == 0 {
			number, err := strconv.ParseUint(request, 10, 64)
			if err != nil {
				return requestNotFoundError(request)
			}
			ids = append(ids, core.RequestID(number))
		}
		for _, id := range ids {
			r.wanted[id] = true
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	if r.player, err = recording.NewReplayer(file); err != nil {
		return err
	}
	h := &r.player.Header
	r.Address, r.Program, r.Began, r.Records = h.Machine.Address, h.Program, h.Time.UTC(), h.Records
	r.Obsolete = make(map[string]uint64)
	r.pending = make(map[core.RequestID]*requestTrace)
	r.until, err = r.parseUntil(until)
	return err
}

// parseUntil parses a duration or a clock time, and returns the time since the start of the recording.
func (r *nodeReplay) parseUntil(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	if length, err := time.ParseDuration(text); err == nil && length > 0 {
		return length, nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil && at.After(r.Began) {
		return at.Sub(r.Began), nil
	}
	at, err := time.Parse("15:04:05", text) // also accepts fractional seconds
	if err != nil {
		return 0, fmt.Errorf("invalid --until %q: expected a duration such as 90s, or a time such as 15:04:05.250 that is after %s", text, formatClockTime(r.Began))
	}
	day := r.Began.Truncate(24 * time.Hour)
	at = day.Add(at.Sub(at.Truncate(24 * time.Hour)))
	if at.Before(r.Began) {
		at = at.Add(24 * time.Hour)
	}
	return max(1, at.Sub(r.Began)), nil
}

func formatClockTime(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// run replays the recording until its end or the time given by --until. It returns the error that stopped the replay,
// if any.
func (r *nodeReplay) run() error {
	begin := time.Now()
	in := &r.player.Input
	var first core.Input
	err := r.player.Next()
	for first = *in; err == nil; err = r.player.Next() {
		if r.until != 0 && time.UnixMilli(first.Wall).Sub(r.Began)+in.Mono-first.Mono > r.until {
			r.End = "--until"
			break
		}
		if err = r.player.Step(); err != nil {
			break
		}
		r.updateRequestTraces()
	}
	r.Inputs, r.Digests = r.player.Number, r.player.Digests
	r.Recorded, r.Replayed = (in.Mono - first.Mono).Seconds(), time.Since(begin).Seconds()
	if r.until != 0 {
		r.State = r.takeSnapshot()
	}
	switch panicked := (*recording.PanicError)(nil); {
	case err == nil:
	case errors.Is(err, io.EOF):
		r.End = r.player.End
		return nil
	case errors.Is(err, recording.ErrDamaged):
		r.End = "the rest of the file is corrupt"
	case errors.As(err, &panicked):
		r.Differs = fmt.Sprintf("%v, at input %d\n%s", panicked, r.player.Number, panicked.Stack)
	default:
		r.Differs = trimPackagePrefixes(err).Error()
	}
	return err
}

// recordIfAmongSlowest adds a request to r.Longest if it is among the slowest.
func (r *nodeReplay) recordIfAmongSlowest(a *requestTrace) {
	at, _ := slices.BinarySearchFunc(r.Longest, a, func(x, y *requestTrace) int { return cmp.Compare(y.Waited, x.Waited) })
	if at < maxSlowestRequests {
		r.Longest = slices.Insert(r.Longest, at, a)
		r.Longest = r.Longest[:min(len(r.Longest), maxSlowestRequests)]
	}
}

func (r *nodeReplay) printResult(w io.Writer, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(words.JSONEscaper{To: w})
		encoder.SetEscapeHTML(false)
		encoder.SetIndent("", "  ")
		return encoder.Encode(r)
	}
	_, err := io.WriteString(w, r.formatResult())
	return err
}
