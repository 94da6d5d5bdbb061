package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// useColor reports whether to color the output: only on a terminal, and not if NO_COLOR is set or TERM is dumb.
func useColor(env environment) bool {
	return isTerminal(env.stdout) && env.getenv("NO_COLOR") == "" && env.getenv("TERM") != "dumb"
}

// printStatus prints the status of a cluster as a table.
func printStatus(w io.Writer, s *clusterStatus, coloured bool) error {
	alarm := color.New(color.FgRed)
	alarm.DisableColor()
	if coloured {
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
	leader := ", no leader"
	if s.Leader != "" {
		leader = ", leader " + s.Leader
	}
	if _, err := fmt.Fprintf(w, "cluster %s epoch %d, %s, %s%s%s        reshard: %s\n",
		s.Cluster, s.Epoch, words.Counted(len(s.Nodes), "node"), words.Counted(s.Shards, "shard"), memory, leader, s.progress()); err != nil {
		return err
	}
	rows := [][]string{{"shard", "node", "up", "keys", "replicas behind", "waiting", "release", "note"}}
	for i := range s.Nodes {
		rows = append(rows, s.Nodes[i].row(s.Leader))
	}
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for i, row := range rows {
		line := "  " + align(row, widths)
		if i > 0 && !s.Nodes[i-1].serves() {
			line = alarm.Sprint(line)
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

// progress describes the progress of the last reshard.
func (s *clusterStatus) progress() string {
	if s.Reshard.Phase == core.PhaseIdle.String() {
		return s.Reshard.Phase
	}
	return fmt.Sprintf("%s, %s of %s keys", s.Reshard.Phase, words.Grouped(s.Reshard.Moved), words.Grouped(s.Reshard.ToMove))
}

// align pads each cell to the width of its column, and trims trailing spaces.
func align(row []string, widths []int) string {
	var line strings.Builder
	for i, cell := range row {
		line.WriteString(cell)
		line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
	}
	return strings.TrimRight(line.String(), " ")
}

func (n *nodeStatus) row(leader string) []string {
	const unknown = "–"
	shard, up := n.Shard, "yes"
	if shard == "" {
		shard = unknown
	}
	if !n.Up {
		up = "no"
	}
	if n.Status == nil {
		return []string{shard, n.Address, up, unknown, unknown, unknown, cmp.Or(n.Release, unknown), n.note(leader)}
	}
	behind := 0
	for _, member := range n.Status.Members {
		if member.Unconfirmed > 0 {
			behind++
		}
	}
	return []string{shard, n.Address, up, words.Grouped(n.Status.Keys), strconv.Itoa(behind), strconv.Itoa(n.Status.Waiting), cmp.Or(n.Release, unknown), n.note(leader)}
}

// clockLeadThreshold is how many seconds the newest write must be ahead of a node's clock to get a note. The node's
// log uses the same threshold.
const clockLeadThreshold = 60

// note returns the node's entry in the "note" column: its role and any problems.
func (n *nodeStatus) note(leader string) string {
	var notes []string
	if n.Address == leader && n.Up { // a silent leader is still reported as leader until another is elected
		notes = append(notes, "leader")
	}
	if n.State == "learning" || n.State == "leaving" {
		notes = append(notes, n.State)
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
			notes = append(notes, fmt.Sprintf("restoring, %s of %s keys", words.Grouped(n.Status.Restored), words.Grouped(n.Status.ToRestore)))
		}
		if n.Status.Full {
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
		if n.Status.Copying {
			notes = append(notes, "catching up")
		}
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
