package judgecmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/flaghelp"
)

// exitError is an error that carries the program's exit code. It is not printed, because the result already has been.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// Run runs the program judge and returns its exit code. version is the line that --version prints.
func Run(ctx context.Context, version string, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	exit := func(code int) error { return exitError(code) }
	root := NewJudgeCommand(exit)
	flaghelp.OmitBoolValues(root)
	root.AddCommand(NewConvertCommand(exit))
	root.SilenceErrors, root.SilenceUsage, root.CompletionOptions.DisableDefaultCmd = true, true, true
	root.SetArgs(append([]string{}, args...)) // cobra takes nil for os.Args
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)

	// Cobra's own version flag uses a template, which would keep the linker from dropping unused methods.
	showVersion := root.Flags().Bool("version", false, "print the version and exit")
	checkArgs, run := root.Args, root.RunE
	root.Args = cobra.ArbitraryArgs
	root.RunE = func(c *cobra.Command, args []string) error {
		if *showVersion {
			_, err := io.WriteString(stdout, version)
			return err
		}
		if err := checkArgs(c, args); err != nil {
			return err
		}
		return run(c, args)
	}

	command, err := root.ExecuteContextC(ctx)
	var code exitError
	if err == nil || errors.As(err, &code) {
		return int(code)
	}
	_, _ = fmt.Fprintf(stderr, "%s: %s\nRun '%s --help' for usage.\n", root.Name(), quoteIfUnprintable(err.Error()),
		command.CommandPath())
	return ExitUsage
}
