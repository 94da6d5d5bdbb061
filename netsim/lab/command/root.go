package command

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/flaghelp"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// defaultSweepSeeds is the number of seeds in a sweep without --seeds.
const defaultSweepSeeds = 1000

// removedNames maps the names of removed flags and tables to their successors. An entry applies only to a command that
// has the successor.
var removedNames = map[string]string{
	"departures": "reorderings",
	"excuses":    "exemptions",
}

// commandState is the state shared by all commands.
type commandState struct {
	*Program
	stdout, stderr io.Writer
	scenario       string
	json           bool
	verbose        bool              // print the statistics of a sweep
	judged         bool              // the extra check Program.Judge is enabled
	capsules       string            // directory for capsule files, from --capsules
	sections       []string          // review sections selected by --show
	written        map[uint64]string // capsule file names, by seed
}

// selectedSystem returns the system selected by --scenario and Program.Parameters, which it appends to c.scenario. It
// enables the optional check Program.Judge if its flag is set.
func (c *commandState) selectedSystem(command *cobra.Command) (lab.System, error) {
	flags, parameters := command.Flags(), ""
	for _, p := range c.Parameters {
		if flags.Changed(p.Name) {
			parameters += "+" + p.Name + "=" + flags.Lookup(p.Name).Value.String()
		}
	}
	if parameters != "" && c.ParameterScenario != "" && !flags.Changed("scenario") {
		c.scenario = c.ParameterScenario
	}
	c.scenario += parameters
	s, err := c.findSystem(c.scenario)
	if err != nil || !c.judged {
		return s, err
	}
	judged, ok := s.(lab.OptionalChecker)
	if !ok {
		return nil, fmt.Errorf("scenario %q does not support --%s", s.Name(), c.Judge)
	}
	return judged.With(c.Judge)
}

// selectsSystem reports whether any flag of the command selects or adjusts the system.
func (c *commandState) selectsSystem(command *cobra.Command) bool {
	flags := command.Flags()
	return flags.Changed("scenario") || c.judged || slices.ContainsFunc(c.Parameters, func(p Parameter) bool { return flags.Changed(p.Name) })
}

// maxListedScenarios is the number of scenario names in the help of --scenario.
const maxListedScenarios = 3

// scenarioHelp returns the help text of --scenario.
func (c *commandState) scenarioHelp() string {
	var names []string
	for _, s := range c.Systems[:min(len(c.Systems), maxListedScenarios)] {
		names = append(names, s.Name())
	}
	if len(c.Systems) > maxListedScenarios {
		names = append(names, "…")
	}
	return "`NAME` of the scenario: " + strings.Join(names, ", ") + c.FindHelp
}

// addRunFlags adds the flags of commands that run seeds.
func (c *commandState) addRunFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&c.scenario, "scenario", c.Systems[0].Name(), c.scenarioHelp())
	for _, p := range c.Parameters {
		flags.String(p.Name, "", p.Help)
	}
	if c.Judge != "" {
		flags.BoolVar(&c.judged, c.Judge, false, c.JudgeHelp)
	}
	c.addCapsulesFlag(command)
}

// addCapsulesFlag adds the --capsules flag, which sets the directory for the replay files of failed runs.
func (c *commandState) addCapsulesFlag(command *cobra.Command) {
	command.Flags().StringVar(&c.capsules, "capsules", ".", "write a capsule (replay file) for each failure to `DIR`; \"\" disables this")
}

// rejectUnknownCommand returns an error that lists the known subcommands if args names an unknown one.
func rejectUnknownCommand(command *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, c := range command.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return fmt.Errorf("unknown command %q (known: %s)", args[0], strings.Join(names, ", "))
}

// rejectArgs rejects positional arguments with an example of the correct usage.
func rejectArgs(example string) cobra.PositionalArgs {
	return func(command *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return fmt.Errorf("unexpected argument %q; use a flag, for example: %s %s", args[0], command.CommandPath(), example)
	}
}

// requireCapsuleArgs returns an argument check that requires between one and maxFiles capsule files.
func requireCapsuleArgs(maxFiles int) cobra.PositionalArgs {
	return func(command *cobra.Command, args []string) error {
		switch {
		case len(args) == 0:
			return fmt.Errorf("missing capsule file, for example: %s seed-7.capsule", command.CommandPath())
		case len(args) > maxFiles:
			return fmt.Errorf("unexpected argument %q; %s takes one capsule", args[maxFiles], command.CommandPath())
		}
		return nil
	}
}

const exitCodesHelp = `Exit codes:
  0  no violation (replay: the result matches the capsule)
  1  a violation or a panic (replay: the result differs)
  2  bad usage or input
  3  undecided: interrupted, or a coverage goal was missed`

func newRootCommand(p *Program, stdout, stderr io.Writer) *cobra.Command {
	c := &commandState{Program: p, stdout: stdout, stderr: stderr}
	run := newRunCommand(c)
	sweep := newSweepCommand(c)
	root := &cobra.Command{
		Use:           p.Name,
		Short:         p.Short,
		Long:          strings.TrimSpace(p.Long + "\n\n" + exitCodesHelp),
		Args:          rejectUnknownCommand,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(command *cobra.Command, args []string) error {
			if command.Flags().Changed("seed") {
				return run.RunE(command, args)
			}
			if command.Flags().Changed("trace") {
				return errors.New("--trace needs --seed")
			}
			return sweep.RunE(command, args)
		},
		PersistentPreRunE: func(command *cobra.Command, _ []string) error {
			if command.Flags().Lookup("capsules") == nil || c.capsules == "" {
				return nil
			}
			return makeCapsuleDir(c.capsules) // fail now rather than after hours of seeds
		},
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		return flaghelp.ExplainRemovedFlag(command, err, removedNames)
	})
	flaghelp.OmitBoolValues(root)
	root.PersistentFlags().BoolVar(&c.json, "json", false, "print the result as JSON")
	for _, name := range []string{"workers", "scenario", p.Judge, "capsules", "verbose"} {
		if name != "" {
			root.Flags().AddFlag(sweep.Flags().Lookup(name))
		}
	}
	for _, parameter := range p.Parameters {
		root.Flags().AddFlag(sweep.Flags().Lookup(parameter.Name))
	}
	seed := *run.Flags().Lookup("seed") // a copy, because it is optional here
	seed.Annotations = nil
	seed.Usage = "run only the seed `N`, like the command run"
	root.Flags().AddFlag(&seed)
	root.Flags().AddFlag(run.Flags().Lookup("trace"))
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(run, sweep, newReplayCommand(c), newShrinkCommand(c), newHuntCommand(c),
		newExplainCommand(c), newInspectCommand(c), newMergeCommand(c))
	root.AddCommand(p.More...)
	if explorable := c.explorableSystems(); len(explorable) > 0 {
		root.AddCommand(newExploreCommand(c, explorable))
	}
	return root
}
