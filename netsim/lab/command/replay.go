package command

import (
	"context"
	"fmt"
	"io"
	"math"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newReplayCommand(c *commandState) *cobra.Command {
	var verdictOnly bool
	var trace, nearby string
	command := &cobra.Command{
		Use:   "replay FILE…",
		Short: "Rerun capsules and check that they give the recorded result",
		Long: `replay reruns each capsule and compares the verdict and the digest (a hash of all events) with
those recorded in the file. If another release wrote the capsule, it compares only the verdict.

If a single capsule expects a violation and now passes, it may only have lost its timing. replay
then tries similar runs for a few seconds, and says whether one of them still fails. With --json,
it does so only if --save-similar is set.

Exit codes:
  0  every result matches its capsule, including any expected violation
  1  a result differs
  2  bad usage, or a file is not a valid capsule`,
		Args: requireCapsuleArgs(math.MaxInt),
		RunE: func(command *cobra.Command, files []string) error {
			if trace != "" && len(files) > 1 {
				return fmt.Errorf("--trace requires a single capsule, got %d", len(files))
			}
			capsules := make([]lab.Capsule, len(files))
			for i, file := range files { // read all files first, so that an invalid one is reported at once
				var err error
				if capsules[i], err = c.readCapsule(file); err != nil {
					return err
				}
			}
			replays := make([]replayJSON, len(files))
			for i, file := range files {
				var result lab.Result
				err := withTraceFile(trace, func(trace func(line string)) error {
					result = capsules[i].Run(trace)
					return nil
				})
				if err != nil {
					return err
				}
				replays[i] = newReplayJSON(file, &capsules[i], &result, verdictOnly)
				isGone := capsules[i].Verdict == lab.Violated && result.Verdict == lab.Holds
				if isGone && len(files) == 1 && (!c.json || nearby != "") {
					if replays[i].Nearby, err = searchNearby(command.Context(), &capsules[i], nearby); err != nil {
						return err
					}
				}
				if !c.json {
					describeReplay(c, &capsules[i], &replays[i], &result)
				}
			}
			return finishReplay(c, replays)
		},
	}
	command.Flags().BoolVar(&verdictOnly, "verdict-only", false, "compare only the verdict, not the digest; use this after changing the code")
	command.Flags().StringVar(&trace, "trace", "", "write one line per event to `FILE`; requires a single capsule")
	command.Flags().StringVar(&nearby, "save-similar", "", "if the capsule passes and a similar run fails, write that run to `FILE`")
	return command
}

// searchNearby looks for a failing variant of a capsule that now passes. It saves the run if file is not "".
func searchNearby(ctx context.Context, capsule *lab.Capsule, file string) (*nearbyJSON, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	found, runs := lab.SearchNearby(ctx, capsule, runtime.GOMAXPROCS(0))
	j := &nearbyJSON{Runs: runs, Fails: found != nil}
	if found == nil || file == "" {
		return j, nil
	}
	j.File = file
	return j, writeCapsule(file, found)
}

type nearbyJSON struct {
	Runs  int    `json:"runs"`
	Fails bool   `json:"fails"` // the last of them violates the expected rule
	File  string `json:"file,omitempty"`
}

func (j *nearbyJSON) String() string {
	switch {
	case !j.Fails:
		return fmt.Sprintf("%s like it pass too", words.Counted(j.Runs, "run"))
	case j.File == "":
		return "a similar run still fails, so the bug is probably not fixed; --save-similar FILE saves that run"
	}
	return "a similar run still fails, so the bug is probably not fixed; saved as " + j.File
}

func describeReplay(c *commandState, capsule *lab.Capsule, j *replayJSON, r *lab.Result) {
	var b strings.Builder
	line := fmt.Sprintf("%s: %s", j.File, r.Verdict)
	if r.Failure != nil {
		line = fmt.Sprintf("%s: %s", j.File, r.Failure.Headline())
	}
	b.WriteString(line + "\n")
	if r.Failure != nil && len(r.Story) <= maxTraceLines {
		writeTrace(&b, r.Story)
	}
	describeUnrecoverable(&b, r)
	describeContract(&b, r)
	if j.Differs == "" {
		fmt.Fprintf(&b, "  %s, digest %s\n", inGreen("as expected"), j.Digest)
		if capsule.IsFromOtherRelease() {
			b.WriteString("  the capsule does not name this release, so its digest was not compared\n")
		}
	} else {
		fmt.Fprintf(&b, "  %s %s\n", inBoldRed("not as expected:"), j.Differs)
	}
	if j.Nearby != nil {
		fmt.Fprintf(&b, "  %v\n", j.Nearby)
	}
	_, _ = io.WriteString(c.stdout, b.String())
}

// finishReplay prints the summary and returns an exit error if any replay differs.
func finishReplay(c *commandState, replays []replayJSON) error {
	different := 0
	for i := range replays {
		if replays[i].Differs != "" {
			different++
		}
	}
	if c.json {
		if err := writeJSON(c.stdout, replays); err != nil {
			return fmt.Errorf("cannot write the result: %w", err)
		}
	} else if len(replays) > 1 {
		_, _ = fmt.Fprintf(c.stdout, "\nreplayed %d capsules: %d had the expected result, %d did not\n", len(replays), len(replays)-different, different)
	}
	if different > 0 {
		return exitError{ExitViolated}
	}
	return nil
}

type replayJSON struct {
	File    string `json:"file"`
	Verdict string `json:"verdict"`
	Rule    string `json:"rule,omitempty"`    // the violated rule
	Ruin    string `json:"ruin,omitempty"`    // damage that exceeds the system's fault tolerance
	Digest  string `json:"digest"`            //
	Differs string `json:"differs,omitempty"` // how the result differs from the expected one

	Nearby *nearbyJSON `json:"similar,omitempty"` // only if an expected violation is gone
}

func newReplayJSON(file string, capsule *lab.Capsule, r *lab.Result, verdictOnly bool) replayJSON {
	return replayJSON{
		File: file, Verdict: r.Verdict.String(), Rule: r.Failure.Rule(), Ruin: r.Ruin, Digest: fmt.Sprintf("%016x", r.Digest),
		Differs: capsule.DescribeMismatch(r, verdictOnly),
	}
}
