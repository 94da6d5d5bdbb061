package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// groupFlagsInHelp makes the help of root list its flags by topic. Subcommands keep cobra's default layout.
func groupFlagsInHelp(root *cobra.Command) {
	defaultUsage := root.UsageFunc()
	root.SetUsageFunc(func(command *cobra.Command) error {
		if command != root {
			return defaultUsage(command)
		}
		_, err := io.WriteString(root.OutOrStderr(), rootUsage(root))
		return err
	})
}

// rootUsage returns the part of kvnode --help that follows the description.
func rootUsage(root *cobra.Command) string {
	w := new(strings.Builder)
	w.WriteString("Usage:\n  kvnode [flags]\n  kvnode [command]\n\nAvailable Commands:\n")
	for _, command := range root.Commands() {
		if !command.Hidden {
			fmt.Fprintf(w, "  %-*s %s\n", command.NamePadding(), command.Name(), command.Short)
		}
	}
	section := func(title string, names ...string) {
		flags := new(cobra.Command).Flags() // an empty flag set
		flags.SortFlags = false
		for _, name := range names {
			flags.AddFlag(root.Flags().Lookup(name))
		}
		fmt.Fprintf(w, "\n%s:\n%s", title, flags.FlagUsages())
	}
	for _, group := range new(nodeOptions).settingGroups() {
		var names []string
		for _, s := range group.settings {
			names = append(names, s.flag)
		}
		section(group.title, names...)
	}
	section("Local cluster", "local", "port")
	section("Other flags", "help", "version")
	w.WriteString("\nUse \"kvnode [command] --help\" for more information about a command.\n")
	return w.String()
}
