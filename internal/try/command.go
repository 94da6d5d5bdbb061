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

	"github.com/sequitur-kv/sequitur/internal/version"
)

// Exit codes.
const (
	exitHolds     = 0
	exitViolated  = 1 // a failure was found
	exitUsage     = 2 // bad usage, or a program that does not build
	exitUndecided = 3 // nothing, or too little, was tested
)

// exitError is the exit code of a command that has already printed the reason.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

const longHelp = `try compiles a Go program, runs it in a simulated world, and looks at what it answers. Then it lets
clients ask while machines lose their power, processes end, disks fill up and networks fail. Every
URL that is written is a register: what was answered has to stay, and nobody may go back in time.

It needs no change of the program, and no test. Requests come from --request and --requests, or
else from the routes in the source. Settings and tables come from the repository. A Postgres, MariaDB
or Redis that the program needs is started, if it is installed; connections to it break, too.

  try ./cmd/server
  try --request "curl -X PUT -d hello localhost:8080/value" ./cmd/server -listen :8080
  try --real db=localhost:5432 --with kafka ./cmd/server
  try --name front --with "back ./cmd/store" ./cmd/front -store back1:9000
  try --version

Exit codes: 0 all held; 1 a failure was found; 2 bad usage, or it does not build; 3 undecided: no write was read back.`

// Run executes a command line and returns its exit code. Only the console writes to the two streams.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) (code int) {
	c := newConsole(stdout, stderr)
	defer func() {
		if cause := recover(); cause != nil { // the runtime would print it unmasked
			code = c.exitCode(fmt.Errorf("panic: %v\n\n%s", cause, debug.Stack()))
		}
	}()
	c.secrets.Environment(os.Environ())
	err := c.execute(ctx, args)
	if err != nil { // the error may quote an invalid argument
		c.secrets.Arguments("the command line", args)
	}
	return c.exitCode(cmp.Or(err, c.out.Flush(), c.progress.Flush()))
}

func (c console) execute(ctx context.Context, args []string) error {
	if len(args) > 0 && args[0] == "test" {
		return runTests(ctx, args[1:], c)
	}
	if len(args) == 1 && (args[0] == "version" || args[0] == "--version") {
		_, err := io.WriteString(c.out, version.Line("try"))
		return err
	}
	t := trial{console: c}
	command := &cobra.Command{
		Use:           "try [flags] PACKAGE [ARGUMENTS]",
		Short:         "Run a Go program in a simulated world",
		Long:          longHelp,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) == 0 {
				if found := programs(command.Context()); len(found) > 0 {
					return errors.New("which program? There " + found.String())
				}
				if text := goListError(command.Context()); text != "" {
					return errors.New("the go command lists no packages here:\n" + text)
				}
				return errors.New("which program? name its package, like: try ./cmd/server")
			}
			t.pkg, t.arguments = args[0], args[1:]
			return t.run(command.Context())
		},
	}
	flags := command.Flags()
	flags.SetInterspersed(false) // arguments after the package belong to the program
	flags.StringArrayVarP(&t.requestFlags, "request", "r", nil, "a `REQUEST` of clients, as \"PUT /value hello\" or as a line of curl; can be repeated")
	flags.StringVar(&t.file, "requests", "", "a `FILE` with such lines, an HTTP archive (.har) as browsers save it, or an OpenAPI description")
	flags.StringArrayVar(&t.logins, "login", nil, "a `REQUEST` that logs in; the others show its token or cookie; can be repeated, with a sign-up first")
	flags.StringArrayVar(&t.headers, "header", nil, "a `\"NAME: VALUE\"` that all requests have; can be repeated")
	flags.StringVar(&t.name, "name", "s", "the machines of the program are called `NAME`1, NAME2 and so on")
	flags.IntVar(&t.count, "machines", 1, "how many machines run the program")
	flags.StringArrayVar(&t.others, "with", nil, "another program beside it: its `\"NAME PACKAGE ARGUMENTS\"`; its machine is called NAME1. Or a server: "+simulatedServerNames()+"; can be repeated")
	flags.StringArrayVar(&t.reals, "real", nil, "a real `SERVER`: postgres, mysql or redis to start one, db=localhost:5432 or a URL for one that runs; can be repeated")
	flags.StringArrayVar(&t.schemas, "schema", nil, "the `PATH` of SQL that makes the tables, a file or a folder (default: the migrations of the repository)")
	flags.StringArrayVar(&t.env, "env", nil, "a `NAME=VALUE` of the environment of all programs; can be repeated")
	flags.StringArrayVar(&t.files, "file", nil, "the `PATH` of a file or folder that the programs read, beside those of the current folder; can be repeated")
	flags.StringVar(&t.tags, "tags", "", "build `TAGS`, as for go build")
	flags.IntVar(&t.port, "port", 0, "the port at which clients ask (default: the one that answers)")
	flags.StringSliceVar(&t.only, "faults", nil, "only these `KINDS`: "+strings.Join(groupNames(), ", "))
	flags.Uint64Var(&t.seed, "seed", 0, "run this seed alone, as a failure names it")
	flags.IntVar(&t.seeds, "seeds", 40, "runs for each kind of faults")
	flags.DurationVar(&t.limit, "for", 10*time.Second, "the longest time for each kind of faults")
	flags.StringVar(&t.test, "write-test", "", "write a test to this `FILE`, in the folder of the program, with which you can go on")
	flags.BoolVar(&t.json, "json", false, "print the result as JSON")
	flags.BoolVarP(&t.verbose, "verbose", "v", false, "print what the program says, and each request, while try looks at it")
	command.CompletionOptions.DisableDefaultCmd = true
	command.SetArgs(args)
	command.SetOut(c.out)
	command.SetErr(c.progress)
	return command.ExecuteContext(ctx)
}

// exitCode returns the exit code for the error of a command, and prints the error unless the command has done so.
func (c console) exitCode(err error) int {
	var end exitError
	switch {
	case err == nil:
		return exitHolds
	case errors.As(err, &end):
		return int(end)
	}
	_, _ = fmt.Fprintf(c.progress, "try: %s\n", strings.TrimSpace(strings.TrimPrefix(err.Error(), "compile: ")))
	return exitUsage
}
