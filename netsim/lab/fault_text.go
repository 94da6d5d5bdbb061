package lab

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// DescribeFault describes a fault that began, with its trigger, as in "when n2 reaches stream.gap, n3 is paused for 2 s".
// It takes the node names from names.
func DescribeFault(f *netsim.FaultReport, names []string) string {
	text := describeTimedFault(&f.Effect, names)
	if f.Met == netsim.NoNode {
		return text
	}
	when := &f.Fault.When
	trigger := fmt.Sprintf("%s reaches %s", names[f.Met], when.Probe)
	if class, ok := strings.CutPrefix(when.Probe, netsim.PointSent); ok {
		trigger = fmt.Sprintf("%s sends %s", names[f.Met], class)
	} else if class, ok := strings.CutPrefix(when.Probe, netsim.PointReceived); ok {
		trigger = fmt.Sprintf("%s receives %s", names[f.Met], class)
	}
	if when.Skip > 0 && when.Since == 0 {
		trigger += fmt.Sprintf(" (reached %s before)", words.Counted(int(when.Skip), "time"))
	}
	if when.After > 0 {
		return fmt.Sprintf("%s after %s, %s", formatSeconds(when.After), trigger, text)
	}
	return fmt.Sprintf("when %s, %s", trigger, text)
}

func formatSeconds(t netsim.Time) string { return words.FormatDuration(t.Duration()) }

// describeTimedFault describes a timed fault, as in "n3 is cut off from n1 and n2 for 2 s".
func describeTimedFault(f *netsim.Fault, names []string) string {
	if f.Kind == netsim.Kill {
		return describeFaultEffect(f, names)
	}
	return describeFaultEffect(f, names) + " for " + formatSeconds(f.For)
}

// describeFaultEffect describes what a fault does, by filling in the template from
// netsim.FaultKind.DescriptionTemplate.
func describeFaultEffect(f *netsim.Fault, names []string) string {
	is := "is"
	peers := "all other nodes"
	if f.Nodes.Len() > 1 {
		is = "are"
	}
	if f.Peers != 0 {
		peers = describeNodes(f.Peers, names)
	}
	sides := make([]string, len(f.Groups))
	for i, group := range f.Groups {
		sides[i] = describeNodes(group, names)
	}
	via := ""
	if f.Kind == netsim.Bridge {
		via = names[f.Via]
	}
	text := strings.NewReplacer(
		"{nodes}", describeNodes(f.Nodes, names), "{is}", is, "{peers}", peers, "{links}", describeLinks(f, names),
		"{sides}", strings.Join(sides, " | "), "{via}", via, "{chance}", f.Chance.String(), "{amount}", formatSeconds(f.Amount),
	).Replace(f.Kind.DescriptionTemplate())
	switch {
	case f.Class == "":
		return text
	case strings.Contains(text, "messages "):
		return strings.Replace(text, "messages ", f.Class+" messages ", 1)
	}
	return text + " (only " + f.Class + " messages)"
}

// describeLinks describes the links that a fault affects, as in "from n1 to n2", "to and from n1" or "on all links".
func describeLinks(f *netsim.Fault, names []string) string {
	switch {
	case f.Peers != 0:
		return "from " + describeNodes(f.Nodes, names) + " to " + describeNodes(f.Peers, names)
	case f.Nodes != 0:
		return "to and from " + describeNodes(f.Nodes, names)
	}
	return "on all links"
}

// describeNodes lists the names of a set of nodes, as in "n1", "n1 and n2" or "n1, n2 and n3".
func describeNodes(set netsim.NodeSet, names []string) string {
	var list []string
	for id, name := range names {
		if set.Has(netsim.NodeID(id)) {
			list = append(list, name)
		}
	}
	return words.List(list)
}
