package judgecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

// The exit codes.
const (
	ExitHolds     = 0
	ExitViolated  = 1
	ExitUsage     = 2
	ExitUndecided = 3
)

// ExitFunc returns an error that makes the program exit with the given code and print nothing more. If a command
// returns any other error, the program must print that error and exit with ExitUsage.
type ExitFunc func(code int) error

const judgeHelp = `judge checks whether a recorded history of client operations is consistent. If it is not, judge
shows the operations that prove the violation. FILE is a history, optionally compressed with gzip
or zstd; - is standard input. For several files, or a directory of them, it prints one line each.

In the text format, each line is one operation: the session, the kind, the key, and the version.

  alice write photo p1
  alice write album a1
  bob   read  album a1
  bob   read  photo -           "-" means absent: the key was never written, or was deleted
  bob   write note  n1 unknown  no response: the write may or may not have happened

Quote words that contain spaces. Empty lines and lines that begin with # are ignored.
Words may also be separated by commas, semicolons or tabs, as in CSV files.

%s
%s

The default level is causal-convergence. A history of lists is checked for all anomalies; the
real-time anomalies need times. A history without an acknowledged operation is undecided.

Exit codes: 0 every checked level holds; 1 a level is violated; 2 invalid usage or input;
3 no level is violated, but one is undecided. --level all exits with 0 only if all its rows hold.
With several histories the worst result counts, in the order 2, 1, 3, 0.`

// NewJudgeCommand returns the command that checks histories.
func NewJudgeCommand(exit ExitFunc) *cobra.Command {
	j := &judgeCommand{attempts: countFlag{value: 1, most: maxAttempts}}
	c := &cobra.Command{
		Use:   "judge FILE...",
		Short: "Check a recorded history for consistency anomalies",
		Long: fmt.Sprintf(judgeHelp, formatWrappedList("Formats:", formatNames()),
			formatWrappedList("Levels: ", levelNames())),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("no history given; pass a file name, or - for standard input")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			j.console = consoleOf(c)
			return j.runUntilDone(j.interrupt.commandContext(c.Context()), exit,
				func() (int, error) { return j.run(args) })
		},
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.Var(&j.levels, "level", "comma-separated `NAMES` of the levels to check, or all")
	j.source.addFlags(c, "format")
	flags.BoolVar(&j.exact, "exact", false, "assume that versions are unique, and that a read of a deleted key returns the deletion's version")
	flags.Var(&j.initial, "initial", "initial `VALUE` of all keys, or KEY=VALUE for one; may be repeated (default: absent)")
	flags.Var(&j.attempts, "attempts", "assume that the client library sent each write, except appends, up to `N` times")
	flags.Var(&j.steps, "steps", "give up a search as undecided after `N` steps, such as 5e9 (default: a few seconds of work)")
	flags.BoolVar(&j.stream, "stream", false, "check a history of any length as it arrives; with --exact, stop at the first violation")
	flags.BoolVar(&j.json, "json", false, "print the result as JSON")
	flags.StringVar(&j.picture, "picture", "", "write a diagram of the violation to `FILE.html`")
	return c
}

const convertHelp = `convert reads the history IN and writes it to OUT in another format; - is standard input or output.
It warns about data that the format cannot represent. OUT is written atomically, and must not be IN.

Without --to, the extension of OUT selects the format: %s.
An additional .gz or .zst compresses the file.

%s

Exit codes: 0 success; 2 invalid usage or input; 3 interrupted, or --memory exceeded.`

// NewConvertCommand returns the command that writes a history in another format.
func NewConvertCommand(exit ExitFunc) *cobra.Command {
	v := &convertCommand{}
	c := &cobra.Command{
		Use:   "convert IN OUT",
		Short: "Convert a history to another format",
		Long:  fmt.Sprintf(convertHelp, extensionNames(), formatWrappedList("Formats:", formatNames())),
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("expected an input and an output file, as in: %s history.edn history.jsonl", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			v.console = consoleOf(c)
			return v.runUntilDone(c.Context(), exit, func() (int, error) { return v.run(args[0], args[1]) })
		},
	}
	c.Flags().SortFlags = false
	c.Flags().Var(&v.to, "to", "`NAME` of the output format")
	v.source.addFlags(c, "from")
	return c
}

// console holds a command's standard streams and output files.
type console struct {
	program  string
	in       io.Reader
	out, err io.Writer
	files    *atomicFileWriter
}

func consoleOf(c *cobra.Command) console {
	return console{c.Root().Name(), c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr(), &atomicFileWriter{}}
}

// warn prints a warning or note about a file to standard error.
func (c console) warn(about, text string) {
	_, _ = fmt.Fprintf(c.err, "%s: %s: %s\n", c.program, quoteIfUnprintable(about), quoteIfUnprintable(text))
}

// runUntilDone runs work and returns when it finishes or ctx is done. work cannot be canceled, so if ctx is done first,
// the program exits while work is still running.
func (c console) runUntilDone(ctx context.Context, exit ExitFunc, work func() (int, error)) error {
	done := make(chan error, 1)
	go func() {
		code, err := work()
		if err == nil && code != ExitHolds {
			err = exit(code)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		c.files.abort()
		_, _ = fmt.Fprintf(c.err, "%s: interrupted\n", c.program)
		return exit(ExitUndecided)
	}
}

func exitCode(status checker.Status) int {
	switch status {
	case checker.Holds:
		return ExitHolds
	case checker.Violated:
		return ExitViolated
	case checker.Undecided:
	}
	return ExitUndecided
}

// levelFlagName returns the name of a consistency level as it is spelled in flags and JSON.
func levelFlagName(level checker.Level) string {
	return strings.ToLower(strings.ReplaceAll(level.String(), " ", "-"))
}

func levelNames() (names []string) {
	for _, level := range checker.Levels() {
		names = append(names, levelFlagName(level))
	}
	return names
}

func formatNames() (names []string) {
	for _, f := range format.All() {
		names = append(names, f.String())
	}
	return names
}

// formatWrappedList formats names after a headline, wrapped to fit a terminal.
func formatWrappedList(headline string, names []string) string {
	lines := []string{headline}
	for word := range strings.FieldsSeq(strings.Join(names, ", ")) {
		if len(lines[len(lines)-1])+len(word) >= 98 {
			lines = append(lines, strings.Repeat(" ", len(headline)))
		}
		lines[len(lines)-1] += " " + word
	}
	return strings.Join(lines, "\n")
}
