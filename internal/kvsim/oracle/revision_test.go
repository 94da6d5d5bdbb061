package oracle

import (
	"fmt"
	"strings"
	"time"
)

func (c call) revision(n uint64) call { c.Results[0].Revision = n; return c }

func (c call) replaces(value any) call { c.Results[0].Previous = fmt.Sprint(value); return c }

func revisionCases() []testCase {
	command := func(c Change, revision uint64) call { return send(0, c).with(requireQuorum).revision(revision) }
	create := func(revision uint64) call { return command(put("k", put1), revision).creates() }
	deletion := Change{Key: "k", Action: Delete}
	renew := func(session int, revision uint64) call {
		return send(session, Change{Key: "k", Action: Put, Value: put("k", put1).Value, If: IfRevision, Revision: revision})
	}
	expiring := put("k", put1)
	expiring.TTL = time.Second
	restored := history(send(1, put("k", put2)).ends(Unknown).with(func(c *Call) { c.Imported = 9 }), command(put("k", put1), 5))
	restored.AwaitsImports = true
	return []testCase{
		{name: "an old revision of the same value fails",
			history: history(create(5), command(deletion, 6), create(7), renew(1, 5).failsOn(put1).revision(7), renew(1, 7).revision(8))},
		{name: "an old revision of the same value holds", rule: ruleRevision,
			history: history(create(5), command(deletion, 6), create(7), renew(1, 5).revision(8))},
		{name: "one of two unanswered commands has written the value", history: history(send(3, put("k", put2)).creates().revision(4),
			create(0).ends(Unknown), create(0).ends(Unknown), renew(1, 4).failsOn(put1).revision(5))},
		{name: "the current revision fails", rule: ruleResponse, history: history(create(5), renew(1, 5).failsOn(put1).revision(5))},
		{name: "a conditional write keeps the revision", rule: ruleResponse, history: history(create(5), renew(1, 5).revision(5))},
		{name: "a revision holds twice", rule: ruleSerializable,
			history: history(create(5), renew(1, 5).revision(6).at(3, 5), renew(2, 5).revision(7).at(4, 6))},
		{name: "concurrent commands share a revision", rule: ruleSerializable,
			history: history(create(5).at(1, 3), send(1, put("k", put2)).id("x").revision(5).at(2, 4))},
		{name: "a revision falls after a deletion", rule: ruleRises, history: history(create(5), command(deletion, 7), create(6))},
		{name: "a revision repeats after an expiry", rule: ruleRises, history: history(command(expiring, 5).creates(), create(5).at(8, 9))},
		{name: "a revision is below the backup's", rule: ruleRises, history: restored},
		{name: "a read has another revision", rule: ruleRevision, history: history(create(5), read(1, "k", put1).revision(6))},
		{name: "the event of a deletion has another revision", rule: ruleRevision,
			history: history(create(5), command(deletion, 6), read(1, "k", "").revision(5))},
		{name: "reads disagree on the revision of an unanswered write", rule: ruleRevision,
			history: history(create(0).ends(Unknown), read(1, "k", put1).revision(5), read(2, "k", put1).revision(6))},
		{name: "a replay has another revision", rule: ruleOnce, history: history(create(5).id("x"), create(6).id("x").with(replayed))},
		{name: "a revision is missing", rule: ruleRevision, history: history(create(0).with(func(c *Call) { c.ExpectsRevisions = true }))},
	}
}

func previousCases() []testCase {
	create := func(value any) call { return send(0, put("k", value)).with(requireQuorum).creates() }
	take := func(session int) call { return send(session, Change{Key: "k", Action: Delete, Previous: true}) }
	largest := strings.Repeat("x", MaxPrevious)
	tooLarge := largest + "x"
	return []testCase{
		{name: "a value is taken once", history: history(create(largest), take(1).replaces(largest), take(2).creates())},
		{name: "a value is taken twice", rule: ruleSerializable,
			history: history(create(put1), take(1).replaces(put1).at(3, 5), take(2).replaces(put1).at(4, 6))},
		{name: "a stale previous value", rule: ruleStale,
			history: history(create(put1), send(0, swap("k", put1, put2)), take(1).replaces(put1))},
		{name: "no previous value", rule: ruleResponse, history: history(create(put1), take(1))},
		{name: "a retry has another previous value", rule: ruleOnce,
			history: history(create(put1), take(1).id("x").replaces(put1), create(put2), take(1).id("x").replaces(put2).with(replayed))},
		{name: "a previous value above the limit", rule: ruleResponse, history: history(create(tooLarge), take(1).replaces(tooLarge))},
		{name: "a refusal at the limit", rule: ruleResponse, history: history(create(largest), take(1).failsOn(largest))},
		{name: "a refusal deletes the key", rule: ruleStale,
			history: history(create(tooLarge), take(1).failsOn(tooLarge), read(1, "k", ""))},
		{name: "the replay of a refusal has the current value", history: history(create(tooLarge),
			take(1).id("x").failsOn(tooLarge), send(0, put("k", put2)), take(1).id("x").failsOn(put2).with(replayed))},
		{name: "likewise, if the client has generated the idempotency key", history: history(create(put1),
			send(0, swap("k", put2, put1)).failsOn(put1), send(0, put("k", tooLarge)), send(0, put("k", put2)),
			send(0, swap("k", put2, put1)).failsOn(put2).with(replayed))},
	}
}

func directoryCases() []testCase {
	list := func(children ...string) call {
		c := call{Call{Status: OK, Keys: []string{"a/1", "a/2"}, Delimiter: "/"}}
		var entries []Result
		for _, child := range children {
			entries = append(entries, Result{Key: child})
		}
		c.SetPage(entries)
		return c
	}
	first := send(0, put("a/1", put1)).creates()
	deletion := send(0, Change{Key: "a/1", Action: Delete})
	expiring := send(0, Change{Key: "a/1", Action: Put, Value: "true", TTL: time.Second}).creates()
	return []testCase{
		{name: "a child outlives its first key", history: history(first, send(0, put("a/2", put1)).creates(), deletion, list("a/"))},
		{name: "a child outlives its last key", rule: ruleStale, history: history(first, deletion, list("a/"))},
		{name: "a child outlives an expiry", rule: ruleStale,
			history: history(expiring, read(0, "a/1", "").at(8, 9).with(final), list("a/").with(final))},
		{name: "a child is missing", rule: ruleStale, history: history(first, list())},
		{name: "a child is listed twice", rule: ruleResponse, history: history(first, list("a/", "a/"))},
		{name: "a key is not rolled up", rule: ruleResponse, history: history(first, list("a/1"))},
	}
}
