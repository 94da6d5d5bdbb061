package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// deprecatedFlagNames maps the flag of each renamed setting to the name that it had up to release 0.4.0. The deprecated
// flags and their environment variables still work, but are hidden from the help.
var deprecatedFlagNames = map[string]string{
	certsDir:          "doors",
	idempotencyWindow: "repeat-window",
	recordRedact:      "record-hidden",
	recordRotate:      "record-again",
}

// flagNames returns the current name of a flag, followed by its deprecated name if it has one.
func flagNames(flag string) []string {
	if older := deprecatedFlagNames[flag]; older != "" {
		return []string{flag, older}
	}
	return []string{flag}
}

// flagNameOnCommandLine returns the name, current or deprecated, under which the user passed a flag. It returns "" if
// the flag was not passed.
func flagNameOnCommandLine(cmd *cobra.Command, flag string) string {
	for _, name := range flagNames(flag) {
		if cmd.Flags().Changed(name) {
			return name
		}
	}
	return ""
}

// checkDeprecatedNameConflicts returns an error if a renamed setting has different values under its current and its
// deprecated name, either as flags or as environment variables. An empty variable counts as unset.
func (s settingSource) checkDeprecatedNameConflicts() error {
	flags := s.cmd.Flags()
	for _, flag := range slices.Sorted(maps.Keys(deprecatedFlagNames)) {
		older := deprecatedFlagNames[flag]
		if flags.Lookup(flag) == nil { // the command does not have this setting
			continue
		}
		if a, b := s.flagValue(flag), s.flagValue(older); flags.Changed(flag) && flags.Changed(older) && a != b {
			return deprecatedNameConflictError("--"+flag, a, "--"+older, b)
		}
		if a, b := trimQuotesAndSpace(s.getenv(envVarName(flag))), trimQuotesAndSpace(s.getenv(envVarName(older))); a != "" && b != "" && a != b {
			return deprecatedNameConflictError(envVarName(flag), a, envVarName(older), b)
		}
	}
	return nil
}

// applyDeprecatedListFlag sets *value to deprecatedValue if the user passed a list flag under its deprecated name. It
// returns an error if the user passed both names with different values.
func applyDeprecatedListFlag(cmd *cobra.Command, flag, deprecatedFlag string, value *[]string, deprecatedValue []string) error {
	if !cmd.Flags().Changed(deprecatedFlag) {
		return nil
	}
	if cmd.Flags().Changed(flag) && !slices.Equal(*value, deprecatedValue) {
		return deprecatedNameConflictError("--"+flag, strings.Join(*value, ","), "--"+deprecatedFlag, strings.Join(deprecatedValue, ","))
	}
	*value = deprecatedValue
	return nil
}

func deprecatedNameConflictError(name, value, older, olderValue string) error {
	return usagef("%s is %q, but its older name %s is %q; remove %[3]s", name, value, older, olderValue)
}

// hideUnderDeprecatedName renames command to deprecatedName and hides it from the help. Cobra's own aliases are not
// used, because they would appear in the help.
func hideUnderDeprecatedName(command *cobra.Command, deprecatedName string) *cobra.Command {
	command.Use = deprecatedName + strings.TrimPrefix(command.Use, command.Name())
	command.Hidden = true
	return command
}
