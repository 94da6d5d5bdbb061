package judging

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

// Exit returns an error that makes the program exit with the given code and print nothing more. The program must
// print any other error of a command, and exit with ExitUsage.
type Exit func(code int) error

const judgeHelp = `judge says whether what the clients of a store saw is consistent, and shows the operations that
prove that it is not. FILE is a history, also packed by gzip or zstd; - is the standard input.
Several files, or a directory of them, get a line each.

In the format text, a line is an operation: a session, what it did, the key, and the version.

  alice write photo p1
  alice write album a1
  bob   read  album a1
  bob   read  photo -           "-" is nothing: the key was never written, or deleted
  bob   write note  n1 unknown  no answer came: it may have happened or not

Words with spaces are in quotes. Empty lines, and those that begin with #, are left out.
Commas, semicolons or tabs may separate the words instead, as spreadsheets save them.

%s
%s

Without --level the level is causal-convergence. A history of lists is searched for all anomalies;
those of real time need times. A history without an acknowledged operation is undecided.

Exit codes: 0 every level that was judged holds; 1 one is violated; 2 bad usage or input;
3 none is violated, but one is undecided. So --level all ends with 0 only if its whole table holds.
Of several histories the worst counts, in the order 2, 1, 3, 0.`

// NewJudge returns the command that checks histories.
func NewJudge(exit Exit) *cobra.Command {
	j := &judgeCommand{attempts: count{value: 1, most: maxAttempts}}
	c := &cobra.Command{
		Use:   "judge FILE...",
		Short: "Judge what the clients of any store saw",
		Long:  fmt.Sprintf(judgeHelp, listed("Formats:", formatNames()), listed("Levels: ", levelNames())),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("which history? name its file, or - for the standard input")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			j.console = consoleOf(c)
			return j.runUntilDone(j.interrupt.divert(c.Context()), exit, func() (int, error) { return j.run(args) })
		},
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.Var(&j.levels, "level", "judge these levels, with commas between their `NAMES`, or all that suit the history: all")
	j.source.addFlags(c, "format")
	flags.BoolVar(&j.exact, "exact", false, "each write has a version of its own, and a read of a deleted key names the deletion")
	flags.Var(&j.attempts, "attempts", "the client library may have sent each write up to `N` times, but no append")
	flags.Var(&j.steps, "steps", "end each search as undecided after `N` steps, such as 5e9 (default: some seconds of work)")
	flags.BoolVar(&j.stream, "stream", false, "judge a history of any length as it arrives; with --exact, stop at a violation")
	flags.BoolVar(&j.json, "json", false, "print the result as JSON")
	flags.StringVar(&j.picture, "picture", "", "draw the witness among its neighbours into `FILE.html`")
	return c
}

const convertHelp = `convert writes the history IN in another format to OUT; - is the standard input or output.
It says what that format has no place for. OUT is written whole or not at all, and is never IN.

Without --to, the name of OUT tells the format: %s.
A further .gz or .zst packs the file.

%s

Exit codes: 0 it is written; 2 bad usage or input; 3 interrupted, or beyond --memory.`

// NewConvert returns the command that writes a history in another format.
func NewConvert(exit Exit) *cobra.Command {
	v := &converter{}
	c := &cobra.Command{
		Use:   "convert IN OUT",
		Short: "Write a history in another format",
		Long:  fmt.Sprintf(convertHelp, extensionNames(), listed("Formats:", formatNames())),
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("name the history and the file to write, like: %s history.edn history.jsonl", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			v.console = consoleOf(c)
			return v.runUntilDone(c.Context(), exit, func() (int, error) { return v.run(args[0], args[1]) })
		},
	}
	c.Flags().SortFlags = false
	c.Flags().Var(&v.to, "to", "write the format with this `NAME`")
	v.source.addFlags(c, "from")
	return c
}

// console holds a command's standard streams and output files.
type console struct {
	program  string
	in       io.Reader
	out, err io.Writer
	files    *outputs
}

func consoleOf(c *cobra.Command) console {
	return console{c.Root().Name(), c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr(), &outputs{}}
}

// warn prints a warning or note about a file to standard error.
func (c console) warn(about, text string) {
	_, _ = fmt.Fprintf(c.err, "%s: %s: %s\n", c.program, printable(about), printable(text))
}

// runUntilDone runs work and returns when it finishes or ctx ends. A check cannot be canceled, so in the second case
// the program exits while it is still running.
func (c console) runUntilDone(ctx context.Context, exit Exit, work func() (int, error)) error {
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
		c.files.abandon()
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

// flagName returns the name of a level as it is spelled in flags and JSON.
func flagName(level checker.Level) string {
	return strings.ToLower(strings.ReplaceAll(level.String(), " ", "-"))
}

func levelNames() (names []string) {
	for _, level := range checker.Levels() {
		names = append(names, flagName(level))
	}
	return names
}

func formatNames() (names []string) {
	for _, f := range format.All() {
		names = append(names, f.String())
	}
	return names
}

// listed formats names after a headline, wrapped to fit a terminal.
func listed(headline string, names []string) string {
	lines := []string{headline}
	for word := range strings.FieldsSeq(strings.Join(names, ", ")) {
		if len(lines[len(lines)-1])+len(word) >= 98 {
			lines = append(lines, strings.Repeat(" ", len(headline)))
		}
		lines[len(lines)-1] += " " + word
	}
	return strings.Join(lines, "\n")
}
