package oracle

import "time"

// windowed returns the change c with a time to live of 3 s.
func windowed(c Change) Change { c.TTL = 3 * time.Second; return c }

func refreshing(c Change) Change { c.Refresh = true; return windowed(c) }

// until sets the expiry time in the response, in seconds.
func (c call) until(end Time) call {
	c.Results[0].Expires, c.Commit = end*time.Second, Committed
	return c
}

func expiryCases() []testCase {
	first := send(0, windowed(add("k", add1))).gives(add1).at(1, 2).until(4)
	second := send(1, windowed(add("k", add2))).gives(add2).at(5, 6).until(8)
	touch, deletion := windowed(Change{Key: "k", Action: Touch}), Change{Key: "k", Action: Delete}
	return []testCase{
		{name: "a touch undoes a plain deletion that it did not see", history: history(
			send(0, put("k", put1)).creates().at(0, 1), send(0, deletion).at(2, 3), send(1, touch).at(2, 3).until(5), send(0, touch).at(4, 5).until(7))},
		{name: "a touch undoes a deletion by a command", rule: ruleStale, history: history(
			send(0, put("k", put1)).creates().at(0, 1), send(0, deletion).id("x").at(2, 3), send(1, touch).at(2, 3).until(5), send(0, touch).at(4, 5).until(7))},
		{name: "a window ends", history: history(first, second, read(1, "k", add2))},
		{name: "a window ends early", history: history(first, send(1, windowed(add("k", add2))).gives(add2).with(func(c *Call) {
			c.Invoked, c.Returned, c.Results[0].Expires = 2100*time.Millisecond, 2200*time.Millisecond, 5100*time.Millisecond
		})), rule: ruleUpdate},
		{name: "a window ends late", history: history(first, read(0, "k", add1).at(5, 6).with(quorumUp)), rule: ruleExpiry},
		{name: "an old addition returns", history: history(first, second, read(1, "k", add1+add2)), rule: ruleExpiry},
		{name: "an addition keeps the window", history: history(first, send(1, add("k", add2)).gives(add1+add2).at(3, 4).until(4))},
		{name: "an addition extends the window", rule: ruleExpiry,
			history: history(first, send(1, windowed(add("k", add2))).gives(add1+add2).at(3, 4).until(6))},
		{name: "an addition removes the window", history: history(first, send(0, add("k", add2)).gives(add1+add2).at(3, 4)), rule: ruleExpiry},
		{name: "a refresh extends the window",
			history: history(first, send(1, refreshing(add("k", add2))).gives(add1+add2).at(3, 4).until(6), read(1, "k", add1+add2).at(5, 6).with(quorumUp))},
		{name: "a refresh keeps the window", history: history(first, send(1, refreshing(add("k", add2))).gives(add1+add2).at(3, 4).until(4)), rule: ruleExpiry},
		{name: "two additions start the same window", rule: ruleSerializable,
			history: history(first, send(1, windowed(add("k", add2))).gives(add2).at(1, 2).until(4))},
		{name: "a plain insertion replaces an expiring set that it did not see", rule: ruleUpdate, history: history(
			send(0, windowed(insert("s", "a"))).creates().until(4), send(1, insert("s", "b")).creates(), read(0, "s", `["b"]`))},
		{name: "a plain insertion expires with a set that it did not see", history: history(
			send(0, windowed(insert("s", "a"))).creates().until(4), send(1, insert("s", "b")).creates(), read(1, "s", "").at(5, 6))},
		{name: "a plain insertion after the expiry is lost", rule: ruleUpdate, history: history(
			send(0, windowed(insert("s", "a"))).creates().until(4), send(1, insert("s", "b")).creates().at(50, 51), read(1, "s", "").at(52, 53))},
		{name: "a plain insertion expires before that set", rule: ruleUpdate, history: history(
			send(0, windowed(insert("s", "a"))).creates().until(4), send(1, insert("s", "b")).creates(), read(1, "s", ""))},
		{name: "a command replaces an expiring set", rule: ruleUpdate, history: history(
			send(0, windowed(insert("s", "a"))).creates().until(4), send(1, insert("s", "b")).id("x").until(4), read(0, "s", `["b"]`))},
	}
}
