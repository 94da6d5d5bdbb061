package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
)

// diskVerification is the progress and the result of the check of one member's files.
type diskVerification struct {
	Checked  bool     `json:"checked"` // false if the node has no disk, runs a release before 0.7.0, or did not finish
	Damaged  []string `json:"damaged,omitempty"`
	Repaired []string `json:"repaired,omitempty"`
	Earlier  []string `json:"repaired-earlier,omitempty"`
	Error    string   `json:"error,omitempty"`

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
	if isFirst || s.Bytes > d.bytes {
		d.progressAt = time.Now()
	}
	d.Damaged = s.Damaged
	d.bytes = s.Bytes
	d.checking = s.Checking
	switch {
	case !s.Checking:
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

func (d *diskVerification) hasFailed() bool { return d.Error != "" || len(d.Damaged) > 0 }

func (d *diskVerification) describe(text *strings.Builder) {
	list := func(label string, names []string) {
		for _, name := range names {
			fmt.Fprintf(text, "  %s: %s\n", label, printableText(name))
		}
	}
	list("damaged file, repaired earlier", d.Earlier)
	list("damaged file, repaired", d.Repaired)
	list("damaged file, not repaired", d.Damaged)
	if d.Error != "" {
		fmt.Fprintf(text, "  cannot check or repair its files: %s\n", printableText(d.Error))
	}
}
