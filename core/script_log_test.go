package core_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// logKinds are the kinds of messages between the voters of a shard's log. In a script, "log" stands for all of them.
var logKinds = []string{"log-vote", "barrier", "append", "ack"}

// logProbes are the probes of elections and seals. They are printed only when log-vote is traced.
var logProbes = []core.Probe{core.ProbeMandateSought, core.ProbeMandateLost, core.ProbeMandateLevel, core.ProbeMandateForeign}

// expandKinds replaces "log" with logKinds.
func expandKinds(words []string) (kinds []string) {
	for _, word := range words {
		if word == "log" {
			kinds = append(kinds, logKinds...)
		} else {
			kinds = append(kinds, word)
		}
	}
	return kinds
}

// logKindOf returns the kind of a message of a shard's log, or "" for other messages.
func logKindOf(body wire.Body) string {
	switch b := body.(type) {
	case *wire.LogVote:
		return "log-vote"
	case *wire.LogAppend:
		if b.Barrier != 0 {
			return "barrier"
		}
		return "append"
	case *wire.LogAck:
		if b.Barrier != 0 {
			return "barrier"
		}
		return "ack"
	}
	return ""
}

// logs [NODE…]: prints the shard logs in a node's configuration.
func (s *script) cmdLogs(d directive) {
	for _, name := range s.chosen(d) {
		for _, l := range s.nodes[name].machine.Configuration().Logs {
			s.print("%s: log %s", name, strings.TrimPrefix(describeAssignment(&l.Assignment), "replica "))
			if l.Dead {
				s.print(", dead")
			}
			s.print("; voters %s\n", s.incarnationNames(l.Voters))
		}
	}
}

// shard-leaders: prints the running nodes that consider themselves the leader of a shard's log.
func (s *script) cmdShardLeaders(d directive) {
	for _, name := range s.chosen(d) {
		if log, term := s.nodes[name].machine.LeadsLog(); log != 0 {
			s.print("%s leads log %d in term %d\n", name, log, term)
		}
	}
}

func describeLogHeader(h *wire.LogHeader) string {
	return fmt.Sprintf("log %d, term %d: ", h.Log, h.Term)
}

func describeLogVote(b *wire.LogVote) string {
	text := describeLogHeader(&b.LogHeader)
	switch {
	case !b.Response:
		return text + fmt.Sprintf("vote requested, last entry %d", b.Last)
	case b.Granted:
		return text + "vote granted"
	}
	return text + fmt.Sprintf("vote refused, last entry %d", b.Last)
}

func describeLogAppend(b *wire.LogAppend) string {
	text := describeLogHeader(&b.LogHeader)
	switch {
	case b.Barrier != 0:
		return text + fmt.Sprintf("barrier %d", b.Barrier)
	case b.Entry != nil:
		return text + fmt.Sprintf("entry (%d,%d]: %s", b.Entry.Prev, b.Entry.ID, describeVersions(b.Entry.Versions))
	}
	return text + fmt.Sprintf("committed up to %d", b.Commit)
}

func (s *script) describeLogAck(b *wire.LogAck) string {
	text := describeLogHeader(&b.LogHeader)
	switch {
	case b.Barrier != 0:
		return text + fmt.Sprintf("barrier %d confirmed, have %s", b.Barrier, b.Have)
	case b.Match != 0:
		return text + fmt.Sprintf("ack %d", b.Match)
	}
	return text + "the leader is " + s.incarnationName(b.Leader)
}

var entryID = regexp.MustCompile(`\b\d{10,11}\b`)

// shortenEntryIDs rewrites the sequence numbers of shard logs as term:number, such as 2:7 for 2000000007.
func shortenEntryIDs(text string) string {
	return entryID.ReplaceAllStringFunc(text, func(digits string) string {
		id, _ := strconv.ParseUint(digits, 10, 64)
		return fmt.Sprintf("%d:%d", id/wire.IDsPerTerm, id%wire.IDsPerTerm)
	})
}
