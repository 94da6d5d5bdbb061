package command

import (
	"bufio"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newRunCommand(c *commandState) *cobra.Command {
	var seed uint64
	var trace, html string
	command := &cobra.Command{
		Use:   "run --seed N",
		Short: "Run one seed",
		Long:  "run simulates one seed and prints the verdict, statistics and the digest, a hash of all events.\nRuns with the same digest are identical.",
		Args:  rejectArgs("--seed 7"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.judged = c.judged || html != "" && c.Judge != ""
			system, err := c.selectedSystem(cmd)
			if err != nil {
				return err
			}
			system = lab.SystemForSeed(system, seed)
			result, err := runSeed(system, seed, trace)
			if err == nil && html != "" {
				err = c.writeSeedHTML(system, seed, html)
			}
			if err != nil {
				return err
			}
			return c.reportRun(system, &result)
		},
	}
	command.Flags().Uint64Var(&seed, "seed", 0, "seed that determines every random choice of the run (required)")
	c.addRunFlags(command)
	if c.Draw != nil {
		help := "write Porcupine's visualization of the history to `FILE`"
		if c.Judge != "" {
			help += " (implies --" + c.Judge + ")"
		}
		command.Flags().StringVar(&html, "html", "", help)
	}
	command.Flags().StringVar(&trace, "trace", "", "write one line per event to `FILE`")
	if err := command.MarkFlagRequired("seed"); err != nil {
		panic(err) // the flag is defined above
	}
	return command
}

// runSeed runs one seed. It writes a trace of all events to traceFile, unless that is empty.
func runSeed(system lab.System, seed uint64, traceFile string) (result lab.Result, err error) {
	err = withTraceFile(traceFile, func(traceFile func(line string)) error {
		scene := system.Draw(seed)
		result = system.Runner().Replay(&scene, lab.Options{Trace: traceFile})
		return nil
	})
	return result, err
}

// withTraceFile calls run with a function that writes trace lines to the named file, or with nil if name is empty.
func withTraceFile(name string, run func(trace func(line string)) error) error {
	if name == "" {
		return run(nil)
	}
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("cannot write the trace: %w", err)
	}
	w := bufio.NewWriter(file)
	failed := run(func(line string) {
		_, _ = w.WriteString(line) // the writer remembers an error until Flush
		_ = w.WriteByte('\n')
	})
	if err := errors.Join(w.Flush(), file.Close()); err != nil {
		return fmt.Errorf("cannot write the trace: %w", err)
	}
	return failed
}

// writeSeedHTML writes the HTML visualization of a seed's run to the named file.
func (c *commandState) writeSeedHTML(system lab.System, seed uint64, name string) error {
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("cannot write the diagram: %w", err)
	}
	if err := errors.Join(c.Draw(file, system, seed), file.Close()); err != nil {
		return fmt.Errorf("cannot write the diagram: %w", err)
	}
	return nil
}
