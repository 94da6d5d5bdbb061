package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newExplainCommand(c *commandState) *cobra.Command {
	var files struct{ html, shiviz, perfetto string }
	command := &cobra.Command{
		Use:   "explain FILE",
		Short: "Print the failure trace of a capsule and render it as a diagram",
		Long: `explain runs a capsule, prints its failure trace, and writes a timeline diagram as a self-contained
HTML page. The diagram shows nodes, clients, messages and faults, and highlights the events that
led to the violation. The events can also be exported for ShiViz and Perfetto.

Shrink the capsule first: a full run has thousands of irrelevant events.`,
		Args: requireCapsuleArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			capsule, err := c.readCapsule(args[0])
			if err != nil {
				return err
			}
			if files.html == "" && files.shiviz == "" && files.perfetto == "" {
				files.html = strings.TrimSuffix(args[0], ".capsule") + ".html"
			}
			result, drawn := lab.DrawTimeline(&capsule)
			title := fmt.Sprintf("%s, seed %d: %s", capsule.System.Name(), capsule.Seed, result.Verdict)
			for _, out := range []struct {
				file  string
				write func(w io.Writer) error
			}{
				{files.html, func(w io.Writer) error { return drawn.WriteHTML(w, title) }},
				{files.shiviz, drawn.WriteShiViz},
				{files.perfetto, drawn.WritePerfetto},
			} {
				if err := writePicture(out.file, out.write); err != nil {
					return err
				}
			}
			if len(result.Story) <= maxTraceLines { // the search takes hundreds of runs
				result.Story = lab.WithInevitablePoint(result.Story, findInevitablePoint(cmd.Context(), &capsule))
			}
			return c.printExplanation(&result, files.html, files.shiviz, files.perfetto)
		},
	}
	flags := command.Flags()
	flags.StringVar(&files.html, "html", "", "write the diagram to `FILE` (default: the capsule's name with .html)")
	flags.StringVar(&files.shiviz, "shiviz", "", "export the events for ShiViz to `FILE`")
	flags.StringVar(&files.perfetto, "perfetto", "", "export the events for Perfetto to `FILE`")
	return command
}

// writePicture creates the named file and fills it by calling write. It does nothing if name is empty.
func writePicture(name string, write func(w io.Writer) error) error {
	if name == "" {
		return nil
	}
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("cannot write the diagram: %w", err)
	}
	if err := errors.Join(write(file), file.Close()); err != nil {
		return fmt.Errorf("cannot write the diagram: %w", err)
	}
	return nil
}

func (c *commandState) printExplanation(r *lab.Result, files ...string) error {
	var b strings.Builder
	headline := inGreen("no violation")
	if r.Failure != nil {
		headline = inBoldRed(r.Failure.Headline())
	}
	fmt.Fprintf(&b, "seed %d: %s\n", r.Seed, headline)
	if len(r.Story) <= maxTraceLines {
		writeTrace(&b, r.Story)
	} else {
		fmt.Fprintf(&b, "  The trace has %d entries, too many to print. Shrink the capsule first.\n", len(r.Story))
	}
	for _, file := range files {
		if file != "" {
			fmt.Fprintf(&b, "  diagram     %s\n", file)
		}
	}
	if _, err := io.WriteString(c.stdout, b.String()); err != nil {
		return fmt.Errorf("cannot write the result: %w", err)
	}
	return nil
}
