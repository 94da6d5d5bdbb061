package oracle

import (
	"fmt"
	"time"
)

func strong(c *Call) { c.Strong = true }

// command returns a successful write that requires a quorum.
func command(session int, changes ...Change) call {
	return send(session, changes...).with(requireQuorum)
}

// millis sets the interval of the call, in milliseconds.
func (c call) millis(from, to Time) call {
	c.Invoked, c.Returned = from*time.Millisecond, to*time.Millisecond
	return c
}

// onStream gives the call an idempotency key from a stream.
func (c call) onStream(n int) call {
	c.Stream, c.ID = "s", fmt.Sprint("s.", n)
	return c
}

func streamCases() []testCase {
	first, second := send(0, put("k", put1)).onStream(1), send(0, put("k", put2)).onStream(2)
	created := send(0, put("k", put1)).onStream(1).creates()
	return []testCase{
		{name: "a late copy is rejected", history: history(created, second, first.ends(Reused))},
		{name: "a late copy is applied", history: history(created, second, first), rule: ruleOnce},
		{name: "a late copy without a response is applied", history: history(created, second, first.ends(Unknown), read(0, "k", put1)), rule: ruleStale},
		{name: "the latest call of a stream is rejected", history: history(created, second.ends(Reused)), rule: ruleOnce},
	}
}

func touchCases() []testCase {
	touch, keeping := windowed(Change{Key: "k", Action: Touch}), put("k", put2)
	keeping.KeepTTL = true
	brief := keeping
	brief.TTL = time.Second / 2
	created, touched := command(0, windowed(put("k", put1))).creates().at(1, 2), send(1, touch).at(3, 4).until(7)
	deleted := send(2, Change{Key: "k", Action: Delete}).millis(3000, 3100)
	listed := func(keys ...string) func(*Call) { return func(c *Call) { c.Listed = keys } }
	both := command(0, put("a", put1), put("b", put1)).creates()
	return []testCase{
		{name: "a touch extends a key", history: history(created, touched, read(2, "k", put1).at(6, 7).with(strong, quorumUp))},
		{name: "a PUT without a response keeps a later expiry time than its own", history: history(
			created, command(0, brief).ends(Unknown).millis(2100, 2200),
			read(2, "k", put2).millis(2300, 2400).with(strong), read(2, "k", put2).millis(3500, 3600).with(strong, quorumUp))},
		{name: "a touch is lost", history: history(created, touched, read(2, "k", "").at(5, 6).with(strong)), rule: ruleSerializable},
		{name: "a touch keeps the expiry time", history: history(created, send(1, touch).at(3, 4).until(4)), rule: ruleExpiry},
		{name: "a touched key never expires", history: history(created, touched, read(2, "k", put1).at(8, 9).with(quorumUp)), rule: ruleExpiry},
		{name: "a touch of a missing key", history: history(send(1, touch).creates(), read(2, "k", "").with(strong))},
		{name: "a touch undoes a plain deletion that it did not see", history: history(created, deleted, touched, send(2, touch).at(4, 5).until(8))},
		{name: "a touch undoes its own session's deletion", rule: ruleStale, history: history(created, deleted, send(2, touch).at(4, 5).until(8))},
		{name: "a touch finds a deleted key", rule: ruleStale, history: history(created, command(0, Change{Key: "k", Action: Delete}), touched.at(4, 5))},
		{name: "a PUT keeps the expiry time", history: history(created, send(1, keeping).at(3, 4).until(5), read(2, "k", "").at(6, 7).with(strong))},
		{name: "it removes the expiry time", history: history(created, send(1, keeping).at(3, 4)), rule: ruleSerializable},
		{name: "it keeps the time from before a touch", history: history(created, touched, send(1, keeping).millis(4100, 4200).until(5)), rule: ruleSerializable},
		{name: "a page in descending order", history: history(both, read(0, "b", put1, "a", put1).with(listed("b", "a")))},
		{name: "a page in the wrong order", history: history(both, read(0, "b", put1, "a", put1).with(listed("a", "b"))), rule: ruleResponse},
		{name: "a page beyond its end", history: history(both, read(0, "a", put1).with(listed("a", "b"))), rule: ruleResponse},
	}
}

func strongCases() []testCase {
	a, b := command(0, put("a", put1)).creates().at(1, 4), command(1, put("b", put1)).creates().at(1, 4)
	onlyA, onlyB := read(2, "a", put1, "b", "").at(2, 3), read(3, "a", "", "b", put1).at(2, 3)
	expiring := command(0, windowed(put("k", put1))).creates().at(1, 2)
	inserted, remove := command(0, insert("s", "a")).creates(), Change{Key: "s", Action: Remove, Value: `"a"`}
	removes := func(c *Call) { c.Results = []Result{{Key: "s", Existed: true, Removed: true}} }
	return []testCase{
		{name: "a causal read misses a command", history: history(command(0, put("k", put1)).creates(), read(1, "k", ""))},
		{name: "a strong read misses a command", history: history(command(0, put("k", put1)).creates(), read(1, "k", "").with(strong)), rule: ruleStale},
		{name: "a strong page misses a command", history: history(command(0, put("k", put1)).creates(), read(1, "k", "").with(barrier)), rule: ruleStale},
		{name: "a strong read misses a majority write", history: history(send(0, put("k", put1)).with(majority), read(1, "k", "").with(strong)), rule: ruleStale},
		{name: "a strong read misses a write on one replica", history: history(send(0, put("k", put1)), read(1, "k", "").with(strong))},
		{name: "a strong read misses a plain write of its session", history: history(send(0, put("k", put1)), read(0, "k", "").with(strong)), rule: ruleStale},
		{name: "a strong read misses an unknown command that another has seen", rule: ruleStale,
			history: history(command(0, put("k", put1)).ends(Unknown), read(1, "k", put1).with(strong), read(2, "k", "").with(strong))},
		{name: "a long fork of causal reads", history: history(a, b, onlyA, onlyB)},
		{name: "one strong read between two commands", history: history(a, b, onlyA.with(strong), onlyB)},
		{name: "a long fork of strong reads", history: history(a, b, onlyA.with(strong), onlyB.with(strong)), rule: ruleSerializable},
		{name: "a strong read sees the later of two commands only", rule: ruleSerializable,
			history: history(onlyB.at(1, 6).with(strong), a.at(2, 3), b.at(4, 5))},
		{name: "strong reads see an expiry", history: history(expiring,
			read(1, "k", put1).millis(4100, 4200).with(strong), read(2, "k", "").millis(4300, 4400).with(strong))},
		{name: "an expired key returns", rule: ruleSerializable, history: history(expiring,
			read(1, "k", "").millis(4100, 4200).with(strong), read(2, "k", put1).millis(4300, 4400).with(strong))},
		{name: "a strong read sees a key after its expiry", history: history(expiring, read(1, "k", put1).at(6, 7).with(strong)), rule: ruleSerializable},
		{name: "the same while its leader cannot know the time", history: history(expiring,
			read(1, "k", put1).at(6, 7).with(strong).with(func(c *Call) { c.KeysWithoutTime = []string{"k"} }))},
		{name: "the same while the leader of another key cannot", rule: ruleSerializable, history: history(expiring,
			read(1, "k", put1).at(6, 7).with(strong).with(func(c *Call) { c.KeysWithoutTime = []string{"other"} }))},
		{name: "an unknown command explains that a key exists",
			history: history(command(0, put("k", put1)).ends(Unknown), command(1, put("k", put2)))},
		{name: "two commands create a key", rule: ruleSerializable,
			history: history(command(0, insert("s", "a")).creates().at(1, 2), command(1, remove).creates().at(1, 2))},
		{name: "a removal leaves an empty set", history: history(inserted, command(1, remove).with(removes), read(2, "s", "[]").with(strong))},
		{name: "the empty set disappears", rule: ruleSerializable,
			history: history(inserted, command(1, remove).with(removes), read(2, "s", "").with(strong))},
		{name: "an element is removed twice", rule: ruleSerializable,
			history: history(inserted, command(1, remove).with(removes), command(2, remove).with(removes))},
	}
}
