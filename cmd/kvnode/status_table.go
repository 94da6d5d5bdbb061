package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

// shouldUseColor reports whether to color the output: only on a terminal, and not if NO_COLOR is set or TERM is dumb.
func shouldUseColor(env environment) bool {
	return isTerminal(env.stdout) && env.getenv("NO_COLOR") == "" && env.getenv("TERM") != "dumb"
}

// printStatus prints the status of a cluster as a table with one row per node. If colored is true, the rows of nodes
// that are not serving are red.
func printStatus(w io.Writer, s *clusterStatus, colored bool) error {
	alarm := color.New(color.FgRed)
	alarm.DisableColor()
	if colored {
		alarm.EnableColor()
	}
	if s.Cluster == "" {
		_, err := fmt.Fprintln(w, alarm.Sprint(s.Obstacle))
		return err
	}
	memory := ""
	if s.Volatile {
		memory = ", in memory"
	}
	shards := words.Counted(s.Shards, "shard")
	if s.Replicas > 0 {
		shards += " of " + words.Counted(s.Replicas, "replica")
	}
	leader := ", no leader"
	if s.Leader != "" {
		leader = ", leader " + s.Leader
	}
	if _, err := fmt.Fprintf(w, "cluster %s epoch %d, %s, %s%s%s        reshard: %s\n",
		s.Cluster, s.Epoch, words.Counted(len(s.Nodes), "node"), shards, memory, leader, s.formatReshardProgress()); err != nil {
		return err
	}
	rows := [][]string{{"shard", "node", "up", "keys", "replicas behind", "waiting", "release", "note"}}
	for i := range s.Nodes {
		rows = append(rows, s.Nodes[i].tableRow(s.Leader))
	}
	s.insertLocationColumn(rows, "host", func(n nodeStatus) string { return n.Host })
	s.insertLocationColumn(rows, "zone", func(n nodeStatus) string { return view.Location{Region: n.Region, Zone: n.Zone}.String() })
	widths := columnWidths(rows)
	for i, row := range rows {
		line := "  " + padTableRow(row, widths)
		if i > 0 && !s.Nodes[i-1].isServingAndReady() {
			line = alarm.Sprint(line)
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	if !s.LastBackup.IsZero() {
		if _, err := fmt.Fprintf(w, "last backup: %s, %s\n", s.LastBackup.Format(time.RFC3339), formatAge(s.BackupAge)); err != nil {
			return err
		}
	}
	for i := range s.Problems {
		if _, err := fmt.Fprintln(w, alarm.Sprint(s.Problems[i].line())); err != nil {
			return err
		}
	}
	for _, warning := range slices.Concat(s.upgradeWarnings(), settingWarnings(s.Nodes), spareWarnings(s.Nodes), s.PlacementRisks) {
		if _, err := fmt.Fprintln(w, alarm.Sprint("warning: "+warning)); err != nil {
			return err
		}
	}
	if s.PlacementAdvice == "" {
		return nil
	}
	_, err := fmt.Fprintln(w, s.PlacementAdvice)
	return err
}

func formatAge(seconds int64) string {
	if seconds < 0 {
		return "which is in the future"
	}
	return formatSeconds(uint64(seconds)) + " ago"
}

// upgradeWarnings names the members that have to be upgraded.
func (s *clusterStatus) upgradeWarnings() (warnings []string) {
	if len(s.UpgradeWaitsFor) > 0 {
		warnings = append(warnings, fmt.Sprintf("the upgrade is incomplete; start %s with release %v",
			strings.Join(s.UpgradeWaitsFor, ", "), release.Current))
	}
	oldest := release.Parse(s.MinRelease)
	isCurrent := func(n nodeStatus) bool { return release.Parse(n.Release) == release.Current }
	if oldest != 0 && slices.ContainsFunc(s.Nodes, isCurrent) {
		oldest = migrate.OldestPeer(oldest)
	}
	for _, n := range s.Nodes {
		if n.Status != nil && release.Parse(n.Release) < oldest {
			warnings = append(warnings, fmt.Sprintf("the cluster rejects %s, whose release is too old; upgrade it to %v or later", n.Address, oldest))
		}
	}
	return warnings
}

// insertLocationColumn inserts a column after the addresses, unless it is empty for all nodes.
func (s *clusterStatus) insertLocationColumn(rows [][]string, title string, cellOf func(nodeStatus) string) {
	if !slices.ContainsFunc(s.Nodes, func(n nodeStatus) bool { return cellOf(n) != "" }) {
		return
	}
	rows[0] = slices.Insert(rows[0], 2, title)
	for i, n := range s.Nodes {
		rows[i+1] = slices.Insert(rows[i+1], 2, cmp.Or(cellOf(n), "–"))
	}
}

// formatReshardProgress describes the progress of the last reshard.
func (s *clusterStatus) formatReshardProgress() string {
	if s.Reshard.Phase == core.PhaseIdle.String() {
		return s.Reshard.Phase
	}
	return fmt.Sprintf("%s, %s of %s keys", s.Reshard.Phase, words.Grouped(s.Reshard.Moved), words.Grouped(s.Reshard.ToMove))
}

func columnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	return widths
}

// padTableRow pads each cell to the width of its column, and trims trailing spaces.
func padTableRow(row []string, widths []int) string {
	var line strings.Builder
	for i, cell := range row {
		line.WriteString(cell)
		line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
	}
	return strings.TrimRight(line.String(), " ")
}

func (n *nodeStatus) tableRow(leader string) []string {
	const unknown = "–"
	shard, up := n.Shard, "yes"
	if shard == "" {
		shard = unknown
	}
	if !n.Up {
		up = "no"
	}
	if n.Status == nil {
		return []string{shard, n.Address, up, unknown, unknown, unknown, cmp.Or(n.Release, unknown), n.noteColumnText(leader)}
	}
	behind := 0
	for _, member := range n.Status.Members {
		if member.Unconfirmed > 0 {
			behind++
		}
	}
	return []string{shard, n.Address, up, words.Grouped(n.Status.Keys), strconv.Itoa(behind), strconv.Itoa(n.Status.Waiting), cmp.Or(n.Release, unknown), n.noteColumnText(leader)}
}

// clockLeadThreshold is the number of seconds by which the newest write must be ahead of a node's clock before the
// status table mentions it. The node uses the same threshold for the warning in its log.
const clockLeadThreshold = 60

// noteColumnText returns the node's entry in the "note" column: its role and any problems.
func (n *nodeStatus) noteColumnText(leader string) string {
	var notes []string
	if n.Address == leader && n.Up { // nodes report a leader that is down until they elect another
		notes = append(notes, "leader")
	}
	if n.Status != nil && n.Status.LeadsShard {
		notes = append(notes, "shard leader")
	}
	if n.State == "learning" || n.State == "leaving" || n.State == "unassigned" || n.Draining {
		notes = append(notes, memberRole(n.State, n.Draining))
	}
	switch {
	case n.State == "invited":
		notes = append(notes, "never seen")
	case !n.Up:
		notes = append(notes, "down "+formatSeconds(n.Silent))
		if n.Missing > 0 {
			notes = append(notes, "at least "+words.Counted(n.Missing, "write")+" behind")
		}
	case n.Status == nil:
		notes = append(notes, n.Error)
	}
	if n.Status != nil {
		if why := cmp.Or(n.Status.Obstacle, n.Status.Unready); why != "" && n.Status.ToRestore == 0 {
			notes = append(notes, why)
		}
		if n.Status.ToRestore > 0 {
			notes = append(notes, restoreNote(n.Status))
		}
		notes = append(notes, n.problemNotes()...)
		if n.Status.AcceptsDeletions {
			notes = append(notes, "disk full: no new values")
		} else if n.Status.Full {
			notes = append(notes, "disk full: read-only")
		}
		if n.Status.Short {
			notes = append(notes, "memory full: no new values")
		}
		if lead := n.Status.ClockLead; lead >= clockLeadThreshold {
			notes = append(notes, "clock "+formatSeconds(lead)+" behind the newest write")
		}
		if n.Status.KeptFor != "" {
			notes = append(notes, "keeping "+words.Counted(n.Status.Tombstones, "tombstone")+": "+n.Status.KeptFor+" "+n.Status.KeptWhy)
		}
		if end := n.Status.CertificateEnd; !end.IsZero() && time.Until(end) < auth.ExpiryWarningPeriod {
			notes = append(notes, "certificate expiry: "+end.UTC().Format("2006-01-02 15:04 UTC"))
		}
		notes = append(notes, lagNotes(n.Status)...)
	}
	return strings.Join(notes, "; ")
}

// formatSeconds formats a duration in seconds, minutes, hours or days.
func formatSeconds(seconds uint64) string {
	switch d := time.Duration(seconds) * time.Second; {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", seconds)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", seconds/60)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", seconds/3600)
	default:
		return fmt.Sprintf("%d d", seconds/86400)
	}
}
