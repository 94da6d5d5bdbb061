package main

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"
)

// removedNames maps each removed flag to its successor. If the successor is a setting, the same holds for their
// environment variables.
var removedNames = map[string]string{
	"doors":         certsDir,
	"repeat-window": idempotencyWindow,
	"record-hidden": recordRedact,
	"record-again":  recordRotate,
	"may":           "permissions",
	"under":         "prefix",
}

// checkRemovedVariables returns an error if a removed variable has a value, and the command reads its successor.
// Ignoring the variable would lose the setting: without DOORS, a node would start with no TLS and no authentication.
// An empty value is accepted, because Compose passes one for a variable that is not set.
func (s settingSource) checkRemovedVariables() error {
	for _, removed := range slices.Sorted(maps.Keys(removedNames)) {
		successor := removedNames[removed]
		hasVariable := len(selectSettings(new(nodeOptions).settings(), successor)) > 0
		if !hasVariable || s.cmd.Flags().Lookup(successor) == nil {
			continue
		}
		if value, name := s.lookupEnvVar(removed); value != "" {
			return usagef("the variable %s has been removed; unset it, and use %s", name, envVarName(successor))
		}
	}
	return nil
}

// newRemovedCommand returns a hidden command that ignores its arguments, and fails with the name of its successor.
func newRemovedCommand(name, successor string) *cobra.Command {
	return &cobra.Command{
		Use:                name,
		Short:              "Removed; use kvnode " + successor,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(*cobra.Command, []string) error {
			return usagef("the command %s has been removed; use kvnode %s", name, successor)
		},
	}
}
