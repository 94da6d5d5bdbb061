package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// maxProblemsPerSection is the maximum number of exceeded limits and missed coverage goals that are printed for each
// section of a lab.Review.
const maxProblemsPerSection = 8

// addStatisticsFlags adds the flag --verbose and, if the systems provide tables of statistics (see lab.SweepReviewer),
// the flag --show.
func (c *commandState) addStatisticsFlags(command *cobra.Command) {
	command.Flags().BoolVar(&c.verbose, "verbose", false, "also print statistics of the runs and their coverage")
	var known []string
	for _, section := range lab.ReviewOf(c.Systems[0], 0, nil) {
		known = append(known, section.Name)
	}
	if len(known) == 0 {
		return
	}
	command.Flags().StringSliceVar(&c.sections, "show", nil, "also print these `TABLES`: "+strings.Join(known, ", "))
	command.PreRunE = func(*cobra.Command, []string) error {
		for _, name := range c.sections {
			if slices.Contains(known, name) {
				continue
			}
			if successor := removedNames[name]; slices.Contains(known, successor) {
				return fmt.Errorf("the table %s has been removed; use --show %s", name, successor)
			}
			return fmt.Errorf("unknown table %q for --show (known: %s)", name, strings.Join(known, ", "))
		}
		return nil
	}
}

// describeReview prints the problems of each section, then the tables selected by --show. It prints the summary of a
// section only with its table or with --verbose.
func (c *commandState) describeReview(b *strings.Builder, review lab.Review) {
	for _, section := range review {
		isRequested := c.verbose || slices.Contains(c.sections, section.Name)
		if isRequested && section.Summary != "" {
			fmt.Fprintf(b, "  %-12s %s\n", section.Name, section.Summary)
		}
		all := reviewProblems(lab.Review{section})
		if len(all) > 0 {
			heading := cmp.Or(c.ProblemHeadings[section.Name], "the runs as a whole missed these limits or goals")
			fmt.Fprintf(b, "  %-12s %s:\n", section.Name, heading)
		}
		for _, line := range all[:min(len(all), maxProblemsPerSection)] {
			fmt.Fprintf(b, "  %-12s %s\n", "", inBoldRed(line))
		}
		if more := len(all) - maxProblemsPerSection; more > 0 {
			fmt.Fprintf(b, "  %-12s and %d more; use --show %s to list all\n", "", more, section.Name)
		}
	}
	for _, section := range review {
		if slices.Contains(c.sections, section.Name) {
			b.WriteString("\n" + section.Table)
		}
	}
}

// reviewProblems returns one line for each limit that a range of seeds exceeded and each coverage goal that it missed.
func reviewProblems(review lab.Review) (all []string) {
	for _, section := range review {
		all = slices.Concat(all, section.Broken, section.Missed)
	}
	return all
}
