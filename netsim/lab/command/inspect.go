package command

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newInspectCommand(c *commandState) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect FILE MOMENT",
		Short: "Show the state of all nodes at one moment of a capsule's run",
		Long: `inspect runs a capsule up to MOMENT. It prints each node's state, which of its data is durable,
which messages are waiting for a sync, and the next events. MOMENT is a time (9.6s) or a coverage
probe (stream.gap). Append +N, as in 9.6s+3, to run and print N more events.

To continue from a moment with different random choices, add a line such as "branch 9.6s 1" to the
capsule, above "expect".`,
		Args: func(command *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("expected a capsule file and a time or probe name to stop at, for example: %s seed-7.capsule 9.6s", command.CommandPath())
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			capsule, err := c.readCapsule(args[0])
			if err != nil {
				return err
			}
			moment, err := lab.ParseBreakpoint(args[1])
			if err != nil {
				return err
			}
			result := capsule.System.Runner().Replay(&capsule.Case, lab.Options{Look: &moment})
			if result.Failure != nil { // the case is not a valid configuration
				return result.Failure
			}
			_, err = io.WriteString(c.stdout, result.Inside)
			return err
		},
	}
}
