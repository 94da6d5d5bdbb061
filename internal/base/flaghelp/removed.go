package flaghelp

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ExplainRemovedFlag returns an error that names the successor if err, which came from parsing the flags of command, is
// about a removed flag. Otherwise it returns err. successors maps the names of removed flags to their replacements.
func ExplainRemovedFlag(command *cobra.Command, err error, successors map[string]string) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	name := unknown.GetSpecifiedName()
	if command.Flags().Lookup(successors[name]) == nil {
		return err
	}
	return fmt.Errorf("the flag --%s has been removed; use --%s", name, successors[name])
}
