// Package flaghelp adjusts how the programs list their flags, and how they report removed ones.
package flaghelp

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// OmitBoolValues makes the help of root and its subcommands list a boolean flag as --name, where pflag would print
// --name[=true|false]. Call it after any root.SetUsageFunc.
func OmitBoolValues(root *cobra.Command) {
	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(command *cobra.Command) error {
		command.LocalFlags().VisitAll(hideIsBoolFlag)
		command.InheritedFlags().VisitAll(hideIsBoolFlag)
		return printUsage(command)
	})
}

// hideIsBoolFlag removes the method that makes pflag print the values. Parsing depends only on flag.NoOptDefVal.
func hideIsBoolFlag(flag *pflag.Flag) {
	if _, ok := flag.Value.(interface{ IsBoolFlag() bool }); ok {
		flag.Value = struct{ pflag.Value }{flag.Value}
	}
}
