package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/version"
)

func newVersionCommand(env environment) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the release and the version of the peer protocol",
		Args:  checkNoArguments,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprint(env.stdout, versionText())
			return err
		},
	}
}

// versionText returns the output of kvnode version and kvnode --version.
func versionText() string {
	return version.FormatVersionLine("kvnode", fmt.Sprint("peer protocol ", wire.Version))
}
