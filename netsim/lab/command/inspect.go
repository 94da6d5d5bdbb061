package command

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newInspect(c *common) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect FILE MOMENT",
		Short: "Show what is inside at a moment of a capsule",
		Long: `inspect runs a capsule up to a moment, and shows what each node holds, which of it is durable, what
waits, and what comes next. The moment is a time (9.6s), or a situation that a node reports
(stream.gap). With 9.6s+3 the run takes three more steps, and shows them, too.

To see another future of a moment, add the line "branch 9.6s 1" to the capsule, above "expect".`,
		Args: func(command *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("name a capsule and a moment, like: %s seed-7.capsule 9.6s", command.CommandPath())
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			capsule, err := c.readCapsule(args[0])
			if err != nil {
				return err
			}
			moment, err := lab.ParseLook(args[1])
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
