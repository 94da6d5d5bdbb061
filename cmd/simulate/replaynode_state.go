package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// nodeSnapshot is the state of a replayed node at one point in time, including its waiting requests.
type nodeSnapshot struct {
	At       time.Time       `json:"at"`
	Obstacle string          `json:"obstacle"` // why the node is not serving
	Shard    string          `json:"shard-id"`
	Replica  uint32          `json:"replica"`
	Epoch    uint64          `json:"epoch"`
	Keys     uint64          `json:"keys"`
	Deleted  uint64          `json:"tombstones"`
	Have     string          `json:"have"` // the applied vector, by groups of slots
	Silent   []string        `json:"down"` // members presumed down
	Waiting  []*requestTrace `json:"waiting"`
	Value    string          `json:"value,omitempty"`      // value of the key given by --key
	Cold     uint32          `json:"cold-bytes,omitempty"` // its length, if it is only on disk
	Version  string          `json:"version,omitempty"`
}

func (r *nodeReplay) takeSnapshot() *nodeSnapshot {
	m := r.player.Machine
	figures := m.Stats()
	s := &nodeSnapshot{
		At: time.UnixMilli(r.player.Input.Wall).UTC(), Obstacle: m.NotServingReason(), Replica: uint32(m.Replica()),
		Keys: figures.Keys, Deleted: figures.Tombstones, Have: m.Applied().String(),
	}
	if m.Shard() != 0 {
		s.Shard = m.Shard().String()
	}
	if c := m.Configuration(); c != nil {
		s.Epoch = c.Epoch
		for i := range c.Members {
			if !m.IsMemberUp(i) {
				s.Silent = append(s.Silent, c.Members[i].Address)
			}
		}
	}
	for _, a := range r.pending {
		a.wait = m.WaitsFor(a.Number)
		a.Waited = milliseconds(r.player.Input.Mono - a.begin)
		s.Waiting = append(s.Waiting, a)
	}
	slices.SortFunc(s.Waiting, func(a, b *requestTrace) int { return int(a.Number) - int(b.Number) })
	if v := m.Lookup(r.key); r.key != "" && v != nil {
		s.Value = string(v.Value)
		s.Version = v.Dot.String()
		s.Cold = v.Cold.Size
	}
	return s
}

// formatResult formats the result for the terminal.
func (r *nodeReplay) formatResult() string {
	b := &strings.Builder{}
	fmt.Fprintf(b, "%s\nnode %s, started %s with %s on disk, recorded by %s\n\n",
		r.File, r.Address, r.Began.Format("2006-01-02 15:04:05.000 MST"), words.Counted(r.Records, "record"), r.Program)
	for _, a := range r.Told {
		r.describeRequest(b, a)
	}
	if len(r.Told) == 0 && (r.key != "" || len(r.wanted) > 0) {
		b.WriteString("no matching request\n")
	}
	if len(r.Longest) > 0 && len(r.Told) == 0 {
		b.WriteString("slowest requests\n")
		for _, a := range r.Longest {
			fmt.Fprintf(b, "  %s  %s\n", formatClockTime(a.At), a.summary())
		}
	}
	if r.State != nil {
		r.State.describe(b, r.key)
	}
	fmt.Fprintf(b, "\n%s, %s and %s (%s had to wait) were recorded in %.1f s and replayed in %.1f s\n", words.Counted(r.Inputs, "input"),
		words.Counted(r.Messages, "message"), words.Counted(r.Requests, "request"), words.Grouped(r.Waited), r.Recorded, r.Replayed)
	for _, name := range slices.Sorted(maps.Keys(r.Obsolete)) {
		fmt.Fprintf(b, "skipped %s of the obsolete type %q\n", words.Counted(r.Obsolete[name], "message"), name)
	}
	switch {
	case r.Differs != "":
		fmt.Fprintf(b, "REPLAY DIFFERS: %s\n", r.Differs)
	case r.End == "--until":
		fmt.Fprintf(b, "the replay matches the recording so far (%s compared)\n", words.Counted(r.Digests, "digest"))
	default:
		fmt.Fprintf(b, "the replay matches the recording (%s compared); end of recording: %s\n", words.Counted(r.Digests, "digest"), r.End)
	}
	return b.String()
}

// summary returns a one-line summary of the request.
func (a *requestTrace) summary() string {
	text := fmt.Sprintf("request %d  %s %s  ", a.Number, a.Op, quoteKey(a.Key))
	if a.Answer == "" {
		return text + fmt.Sprintf("waiting for %.1f ms: %s", a.Waited, a.wait.Why)
	}
	text += a.Answer
	if a.Version != "" {
		text += " " + a.Version + a.Gone
	}
	return text + fmt.Sprintf(" after %.1f ms", a.Waited)
}

// quoteKey quotes a user-supplied key, so that it cannot contain terminal control codes.
func quoteKey(key string) string {
	if key == "" {
		return ""
	}
	return fmt.Sprintf("%q", key)
}

func (r *nodeReplay) describeRequest(b *strings.Builder, a *requestTrace) {
	fmt.Fprintf(b, "%s  %s\n", formatClockTime(a.At), a.summary())
	if !r.wanted[a.Number] {
		return
	}
	if a.Follows != "" {
		fmt.Fprintf(b, "  the client has seen writes up to %s\n", a.Follows)
	} else {
		b.WriteString("  the client has seen no writes\n")
	}
	for _, m := range a.Story {
		fmt.Fprintf(b, "  %+10.1f ms  %s\n", m.After, m.What)
	}
}

func (s *nodeSnapshot) describe(b *strings.Builder, key string) {
	fmt.Fprintf(b, "\nat %s\n", formatClockTime(s.At))
	switch {
	case s.Obstacle != "":
		fmt.Fprintf(b, "  not serving: %s\n", s.Obstacle)
	case s.Shard == "":
		b.WriteString("  the node serves no shard\n")
	default:
		fmt.Fprintf(b, "  the node serves shard %s as replica %d, in configuration epoch %d\n", s.Shard, s.Replica, s.Epoch)
	}
	fmt.Fprintf(b, "  the node holds %s and %s, and has applied writes up to %s\n", words.Counted(s.Keys, "key"), words.Counted(s.Deleted, "tombstone"), s.Have)
	if s.Cold > 0 {
		fmt.Fprintf(b, "  %q is a cold value of %d bytes, write %s\n", key, s.Cold, s.Version)
	} else if key != "" && s.Version != "" {
		fmt.Fprintf(b, "  %q is %s, write %s\n", key, valueOrDeleted(s.Value), s.Version)
	}
	if len(s.Silent) > 0 {
		fmt.Fprintf(b, "  the node considers %s down\n", words.List(s.Silent))
	}
	for i, a := range s.Waiting {
		if i == maxListedWaitingRequests {
			fmt.Fprintf(b, "  and %d more waiting requests\n", len(s.Waiting)-i)
			break
		}
		fmt.Fprintf(b, "  %s\n", a.summary())
	}
}

// maxListedWaitingRequests bounds the waiting requests that are listed.
const maxListedWaitingRequests = 20

func valueOrDeleted(value string) string {
	if value == "" {
		return "deleted"
	}
	return string(words.EscapeJSONControls([]byte(value)))
}
