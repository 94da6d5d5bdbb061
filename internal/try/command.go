package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/flaghelp"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/version"
)

// exitError is an error that carries only an exit code. A command returns it after it has printed its own result or
// error message.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

const longHelp = `try runs a Go service in a simulator. It interleaves the database statements of concurrent requests,
and reports outcomes that no serial order produces. It then injects faults, such as broken connections
and power loss, and checks that the service neither crashes nor loses or duplicates a write.

You do not need to change the service or write a test. try finds the routes in the source, and reads
settings and migrations from the repository. If the service needs PostgreSQL, MariaDB or Redis, try
starts the installed server. "try init" drafts try.hurl, in which you can edit requests and add checks.

To find out why a Go test is flaky, see "try test --help".

Examples:
  try ./cmd/server
  try init ./cmd/server
  try --check "select * from accounts where balance < 0" ./cmd/server
  try --request "curl -X PUT -d hello localhost:8080/value" ./cmd/server -listen :8080
  try --real db=localhost:5432 --with kafka ./cmd/server
  try --with "migrate ./cmd/migrate up" --with "seed ./cmd/seed" ./cmd/server
  try --name front --with "back ./cmd/store" ./cmd/front -store back1:9000
  try --version

Exit codes:
  0  no failure was found
  1  a failure was found
  2  invalid usage, an unavailable server, or a build error
  3  undecided: the service did not start, or too little of it was checked`

// Run executes a command line and returns its exit code. It masks secrets in everything that it writes.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) (code int) {
	c := newConsole(stdout, stderr)
	defer func() {
		if cause := recover(); cause != nil { // the runtime would print it unmasked
			code = c.exitCode(fmt.Errorf("panic: %v\n\n%s", cause, debug.Stack()))
		}
	}()
	c.secrets.AddEnvironment(os.Environ())
	err := c.execute(ctx, args)
	if err != nil { // the error may quote an invalid argument
		c.secrets.AddArguments("the command line", args)
	}
	return c.exitCode(cmp.Or(err, c.out.Flush(), c.progress.Flush()))
}

func (c console) execute(ctx context.Context, args []string) error {
	if len(args) > 0 && args[0] == "test" {
		return runTests(ctx, args[1:], c)
	}
	if len(args) == 1 && (args[0] == "version" || args[0] == "--version") {
		_, err := io.WriteString(c.out, version.FormatVersionLine("try"))
		return err
	}
	o := &serviceOptions{}
	if len(args) > 0 && args[0] == "init" {
		o.drafting, args = true, args[1:]
	}
	command := &cobra.Command{
		Use:           "try [init] [flags] PACKAGE [ARGUMENTS]",
		Short:         "Test a Go service under simulated faults",
		Long:          longHelp,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("no package specified; " + suggestPackages(command.Context()))
			}
			o.flags, o.pkg, o.arguments = command.Flags(), args[0], args[1:]
			return newServiceCommand(c, o).run(command.Context())
		},
	}
	flags := command.Flags()
	flags.SetInterspersed(false) // arguments after the package belong to the program
	flags.StringArrayVarP(&o.requestFlags, "request", "r", nil, "send this `REQUEST`, written as \"PUT /value hello\" or as a curl command (repeatable)")
	flags.StringVar(&o.requestsFile, "requests", "", "read requests from `FILE`: one request per line, an HTTP archive (.har), or an OpenAPI description")
	flags.StringVar(&o.scenarioFile, "scenario", "", "read requests and checks from the Hurl `FILE` (default: try.hurl, if it exists)")
	flags.StringArrayVar(&o.checkFlags, "check", nil, "fail if this SQL `QUERY` returns a row after any run (repeatable)")
	flags.StringArrayVar(&o.logins, "login", nil, "log in with this `REQUEST`, and send the resulting token or cookie with all others (repeatable; put a sign-up first)")
	flags.StringArrayVar(&o.headers, "header", nil, "add the header `\"NAME: VALUE\"` to every request (repeatable)")
	flags.StringVar(&o.nodeName, "name", "s", "name the service's nodes `NAME`1, NAME2 and so on")
	flags.IntVar(&o.nodeCount, "machines", 1, "number of nodes that run the service, from 1 to 9")
	flags.StringArrayVar(&o.withFlags, "with", nil, "also run the program `\"NAME PACKAGE ARGUMENTS\"` on a node NAME1, or before the service if NAME is migrate or seed; or a simulated server: "+simulatedServerNames()+" (repeatable)")
	flags.StringArrayVar(&o.realFlags, "real", nil, "use a real `SERVER`: postgres, mysql or redis starts one; db=localhost:5432 or a URL selects a running one (repeatable)")
	flags.StringArrayVar(&o.schemas, "schema", nil, "create the tables from the SQL file or directory at `PATH` (default: the repository's migrations)")
	flags.StringArrayVar(&o.env, "env", nil, "set the environment variable `NAME=VALUE` for all programs (repeatable)")
	flags.StringArrayVar(&o.files, "file", nil, "copy the file or directory at `PATH` to the simulated disks, in addition to the current directory (repeatable)")
	flags.StringVar(&o.tags, "tags", "", "build `TAGS`, as for go build")
	flags.IntVar(&o.port, "port", 0, "port to send requests to (default: the port that responds to HTTP)")
	flags.StringSliceVar(&o.faultNames, "faults", nil, "inject only these `KINDS` of fault: "+strings.Join(faultGroupNames(), ", "))
	flags.Uint64Var(&o.seed, "seed", 0, "run only this seed, to reproduce a failure")
	flags.IntVar(&o.seeds, "seeds", 40, "number of runs for each kind of fault")
	flags.DurationVar(&o.timeLimit, "for", 10*time.Second, "time limit for each kind of fault, and for the races of each write request")
	flags.StringVar(&o.testFile, "write-test", "", "generate a Go test that repeats these checks, as `FILE` in the service's directory")
	flags.BoolVar(&o.json, "json", false, "print the result as JSON")
	flags.BoolVarP(&o.verbose, "verbose", "v", false, "print the service's output and each request while try discovers its API")
	command.CompletionOptions.DisableDefaultCmd = true
	flaghelp.OmitBoolValues(command)
	command.SetArgs(args)
	command.SetOut(c.out)
	command.SetErr(c.progress)
	return command.ExecuteContext(ctx)
}

// exitCode returns the exit code for the error of a command, and prints the error unless the command has done so.
func (c console) exitCode(err error) int {
	if err == nil {
		return output.ExitOK
	}
	if code, ok := errors.AsType[exitError](err); ok {
		return int(code)
	}
	_, _ = fmt.Fprintf(c.progress, "try: %s\n", strings.TrimSpace(strings.TrimPrefix(err.Error(), "compile: ")))
	return output.ExitError
}
