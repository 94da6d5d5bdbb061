package output

import (
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// CommandPackage is the import path of try.
const CommandPackage = "github.com/sequitur-kv/sequitur/cmd/try"

// Self returns the shell command that starts try again.
func Self() string {
	if strings.Contains(os.Args[0], "go-build") || os.Args[0] == os.Getenv("RUNNER_TEMP")+"/try" { // built by go run or the GitHub Action
		return "go run " + CommandPackage + "@latest"
	}
	return words.QuoteForShell(os.Args[0])
}

// ShellCommand appends quoted arguments to a command line.
func ShellCommand(line string, args []string) string {
	for _, arg := range args {
		line += " " + words.QuoteForShell(arg)
	}
	return line
}

// Exit codes.
const (
	ExitOK        = 0
	ExitFailed    = 1 // a failure was found
	ExitError     = 2 // bad usage, or a program that does not build
	ExitUndecided = 3 // nothing, or too little, was tested
)
