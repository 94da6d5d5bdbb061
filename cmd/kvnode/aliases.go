package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// olderSettings maps the flags of renamed settings to their names up to 0.4.0. The older flags and their variables
// still work, but are hidden from the help.
var olderSettings = map[string]string{
	certsDir:          "doors",
	idempotencyWindow: "repeat-window",
	recordRedact:      "record-hidden",
	recordRotate:      "record-again",
}

// namesOf returns the flag of a setting, followed by its older name if it has one.
func namesOf(flag string) []string {
	if older := olderSettings[flag]; older != "" {
		return []string{flag, older}
	}
	return []string{flag}
}

// givenFlag returns the name under which the flag of a setting is on the command line, or "" if it is not.
func givenFlag(cmd *cobra.Command, flag string) string {
	for _, name := range namesOf(flag) {
		if cmd.Flags().Changed(name) {
			return name
		}
	}
	return ""
}

// checkAliases returns an error if both flags or both variables of a renamed setting are set to different values. An
// empty variable counts as unset.
func (s settingSource) checkAliases() error {
	flags := s.cmd.Flags()
	for _, flag := range slices.Sorted(maps.Keys(olderSettings)) {
		older := olderSettings[flag]
		if flags.Lookup(flag) == nil { // the command does not have this setting
			continue
		}
		if a, b := s.flagText(flag), s.flagText(older); flags.Changed(flag) && flags.Changed(older) && a != b {
			return aliasConflict("--"+flag, a, "--"+older, b)
		}
		if a, b := unquote(s.getenv(variableOf(flag))), unquote(s.getenv(variableOf(older))); a != "" && b != "" && a != b {
			return aliasConflict(variableOf(flag), a, variableOf(older), b)
		}
	}
	return nil
}

// applyAlias sets the value of a list flag to olderValue if the flag was given under its older name.
func applyAlias(cmd *cobra.Command, flag, older string, value *[]string, olderValue []string) error {
	if !cmd.Flags().Changed(older) {
		return nil
	}
	if cmd.Flags().Changed(flag) && !slices.Equal(*value, olderValue) {
		return aliasConflict("--"+flag, strings.Join(*value, ","), "--"+older, strings.Join(olderValue, ","))
	}
	*value = olderValue
	return nil
}

func aliasConflict(name, value, older, olderValue string) error {
	return usagef("%s is %q, but its older name %s is %q; remove %[3]s", name, value, older, olderValue)
}

// hiddenAlias gives command an older name and hides it. Cobra's own aliases would appear in the help.
func hiddenAlias(command *cobra.Command, older string) *cobra.Command {
	command.Use = older + strings.TrimPrefix(command.Use, command.Name())
	command.Hidden = true
	return command
}
