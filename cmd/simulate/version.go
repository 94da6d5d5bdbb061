package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/version"
)

func newVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version (replay-node needs the version that made the recording)",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			_, err := fmt.Fprint(c.OutOrStdout(), version.FormatVersionLine("simulate"))
			return err
		},
	}
}
