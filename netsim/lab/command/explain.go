package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newExplain(c *common) *cobra.Command {
	var files struct{ html, shiviz, perfetto string }
	command := &cobra.Command{
		Use:   "explain FILE",
		Short: "Tell what happens in a capsule, and draw it",
		Long: `explain runs a capsule, tells its story, and draws it: nodes and clients as lines, messages as
arrows, faults as bands, and in one colour the way that led to the violation. The page is one file
that needs no network. ShiViz and Perfetto read the other two forms. Shrink the capsule first: what
a few events explain is lost among thousands.`,
		Args: capsuleArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			capsule, err := c.readCapsule(args[0])
			if err != nil {
				return err
			}
			if files.html == "" && files.shiviz == "" && files.perfetto == "" {
				files.html = strings.TrimSuffix(args[0], ".capsule") + ".html"
			}
			result, drawn := lab.Draw(&capsule)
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
			result.Story = lab.WithDecided(result.Story, lab.Decided(&capsule, runtime.GOMAXPROCS(0)))
			return c.reportExplained(&result, files.html, files.shiviz, files.perfetto)
		},
	}
	flags := command.Flags()
	flags.StringVar(&files.html, "html", "", "write the picture to this `FILE` (default: the name of the capsule with .html)")
	flags.StringVar(&files.shiviz, "shiviz", "", "write the events for ShiViz to this `FILE`")
	flags.StringVar(&files.perfetto, "perfetto", "", "write the events for Perfetto to this `FILE`")
	return command
}

// writePicture writes a file, none if the name is empty.
func writePicture(name string, write func(w io.Writer) error) error {
	if name == "" {
		return nil
	}
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("the picture cannot be written: %w", err)
	}
	if err := errors.Join(write(file), file.Close()); err != nil {
		return fmt.Errorf("the picture cannot be written: %w", err)
	}
	return nil
}

func (c *common) reportExplained(r *lab.Result, files ...string) error {
	var b strings.Builder
	headline := good("no violation")
	if r.Failure != nil {
		headline = bad(r.Failure.Headline())
	}
	fmt.Fprintf(&b, "seed %d: %s\n", r.Seed, headline)
	if len(r.Story) <= maxTraceLines {
		writeTrace(&b, r.Story)
	}
	for _, file := range files {
		if file != "" {
			fmt.Fprintf(&b, "  picture     %s\n", file)
		}
	}
	if _, err := io.WriteString(c.stdout, b.String()); err != nil {
		return fmt.Errorf("the result cannot be written: %w", err)
	}
	return nil
}
