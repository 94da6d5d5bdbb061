package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// unreadablePatience is how long verify waits for the number of unreadable values to change, as a node copies them from
// its siblings. It exceeds the interval of the node's retries.
const unreadablePatience = 8 * time.Second

// diskVerification is the progress and the result of the check of one member's files.
type diskVerification struct {
	Checked  bool     `json:"checked"` // false if the node has no disk, or did not finish
	Damaged  []string `json:"damaged,omitempty"`
	Repaired []string `json:"repaired,omitempty"`
	Earlier  []string `json:"repaired-earlier,omitempty"`
	Error    string   `json:"error,omitempty"`

	Unreadable int `json:"unreadable,omitempty"` // the number of keys

	checking   bool
	bytes      uint64
	progressAt time.Time
}

// update handles a node's response, in which s may be nil.
func (d *diskVerification) update(s *diskcheck.Status, isFirst bool) {
	if s == nil || !isFirst && !d.checking {
		return
	}
	if s.Bytes < d.bytes || s.Bytes == 0 && !s.Checking {
		d.abandon("the node has restarted")
		return
	}
	if isFirst {
		d.Earlier = s.Repaired
	} else {
		d.Repaired = s.Repaired
	}
	if isFirst || s.Checking && s.Bytes > d.bytes || s.Unreadable != d.Unreadable {
		d.progressAt = time.Now()
	}
	d.Damaged = s.Damaged
	d.Unreadable = s.Unreadable
	d.bytes = s.Bytes
	d.checking = s.Checking
	switch {
	case !s.Checking:
		d.checking = s.Unreadable > 0 && time.Since(d.progressAt) < unreadablePatience
		d.Error = s.Error
		d.Checked = s.Error == ""
	case time.Since(d.progressAt) > verifyPatience:
		d.abandon(fmt.Sprintf("no progress for %v", verifyPatience))
	}
}

// abandon stops waiting for the check.
func (d *diskVerification) abandon(reason string) {
	if d.checking {
		d.checking = false
		d.Error = reason
	}
}

func (d *diskVerification) hasFailed() bool {
	return d.Error != "" || len(d.Damaged) > 0 || d.Unreadable > 0
}

func (d *diskVerification) describe(text *strings.Builder) {
	list := func(label string, names []string) {
		for _, name := range names {
			fmt.Fprintf(text, "  %s: %s\n", label, printableText(name))
		}
	}
	list("damaged file, repaired earlier", d.Earlier)
	list("damaged file, repaired", d.Repaired)
	list("damaged file, not repaired", d.Damaged)
	if d.Unreadable > 0 {
		fmt.Fprintf(text, "  cannot read the value of %s; kvnode status shows the remedy\n", words.Counted(d.Unreadable, "key"))
	}
	if d.Error != "" {
		fmt.Fprintf(text, "  cannot check or repair its files: %s\n", printableText(d.Error))
	}
}
