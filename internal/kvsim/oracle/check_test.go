package oracle

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Values of counters: two PUTs, and the amounts of three additions.
const (
	put1, put2       = counterUnit, 2 * counterUnit
	add1, add2, add3 = 1, 3, 9
)

// call builds a Call. Unless at says otherwise, the calls of a history follow each other.
type call struct{ Call }

func read(session int, keysAndValues ...any) call {
	c := call{Call{Session: session, Status: OK}}
	for pair := range slices.Chunk(keysAndValues, 2) {
		key, value := pair[0].(string), fmt.Sprint(pair[1])
		c.Keys, c.Results = append(c.Keys, key), append(c.Results, Result{Key: key, Value: value, Existed: value != ""})
	}
	return c
}

// send returns a successful write of existing keys.
func send(session int, changes ...Change) call {
	c := call{Call{Session: session, Status: OK, Changes: changes}}
	for _, change := range changes {
		c.Results = append(c.Results, Result{Key: change.Key, Existed: change.If != IfAbsent && change.Action != Acquire})
	}
	return c
}

func put(key string, value any) Change {
	return Change{Key: key, Action: Put, Value: fmt.Sprint(value)}
}

func swap(key string, from, to any) Change {
	return Change{Key: key, Action: Put, Value: fmt.Sprint(to), If: IfValue, Expected: fmt.Sprint(from)}
}

func expect(key string, value any) Change {
	return Change{Key: key, If: IfValue, Expected: fmt.Sprint(value)}
}

func add(key string, amount int) Change {
	return Change{Key: key, Action: Add, Value: strconv.Itoa(amount)}
}

func insert(key, name string) Change {
	return Change{Key: key, Action: Insert, Value: strconv.Quote(name)}
}

func acquire(session int, holder string, token int) call {
	c := send(session, Change{Key: "l", Action: Acquire, Value: strconv.Quote(holder), TTL: 2 * time.Second})
	c.Results[0].Value = fmt.Sprintf(`{"number":%d,"holder":%q}`, token, holder)
	return c
}

// gives sets the sums after the additions.
func (c call) gives(sums ...int64) call {
	for i := range c.Results {
		if change := c.Changes[i]; change.Action == Add {
			c.Results[i].Value, sums = fmt.Sprint(sums[0]), sums[1:]
			c.Results[i].Existed = c.Results[i].Value != change.Value
		}
	}
	return c
}

// creates marks the keys as absent before the write.
func (c call) creates() call {
	for i := range c.Results {
		c.Results[i].Existed = false
	}
	return c
}

func (c call) failsOn(value any) call {
	c.Status, c.Results = Failed, read(0, c.Changes[0].Key, value).Results
	return c
}

func (c call) ends(s Status) call { c.Status, c.Results = s, nil; return c }

func (c call) id(id string) call { c.ID = id; return c }

// at sets the interval of the call, in seconds.
func (c call) at(from, to Time) call {
	c.Invoked, c.Returned = from*time.Second, to*time.Second
	return c
}

func (c call) with(options ...func(c *Call)) call {
	for _, option := range options {
		option(&c.Call)
	}
	return c
}

func final(c *Call)    { c.Final = true }
func majority(c *Call) { c.Majority = true }
func replayed(c *Call) { c.Replayed = true }
func barrier(c *Call)  { c.Barrier = true }
func torn(c *Call)     { c.Torn = true }
func quorumUp(c *Call) { c.QuorumUp = true }
func lost(c *Call)     { c.LostAt = 1500 * time.Millisecond }

func requireQuorum(c *Call) { c.RequireQuorum = true }
func committed(c *Call)     { c.Commit = Committed }
func notCommitted(c *Call)  { c.Commit = NotCommitted }

func history(calls ...call) *History {
	h, now := &History{}, Time(0)
	for i, c := range calls {
		if c.Returned == 0 {
			c.Invoked, c.Returned = now+time.Second/2, now+time.Second
		}
		c.Name, now = fmt.Sprint("op", i+1), max(now, c.Returned)
		h.Calls = append(h.Calls, c.Call)
	}
	return h
}

func withClockError(h *History) *History {
	h.ClockErrors = []ClockError{{From: 0, To: 3 * time.Second, Amount: 2 * time.Second}}
	return h
}

// testCase is a history with the rule that it violates, if any.
type testCase struct {
	name    string
	history *History
	rule    Rule
}

func readCases() []testCase {
	return []testCase{
		{name: "another session may read an old value", history: history(send(0, put("k", put1)), read(1, "k", ""))},
		{name: "read your writes", history: history(send(0, put("k", put1)), read(0, "k", "")), rule: ruleStale},
		{name: "monotonic reads", history: history(send(0, put("k", put1)), send(0, put("k", put2)), read(1, "k", put2), read(1, "k", put1)), rule: ruleStale},
		{name: "writes follow reads", rule: ruleStale,
			history: history(send(0, put("a", put1)), read(1, "a", put1), send(1, put("b", put1)), read(2, "b", put1), read(2, "a", ""))},
		{name: "a deletion explains an absent key", history: history(send(0, put("k", put1)), send(1, Change{Key: "k", Action: Delete}), read(0, "k", ""))},
		{name: "an earlier deletion does not", history: history(send(1, Change{Key: "k", Action: Delete}), send(0, put("k", put1)), read(0, "k", "")), rule: ruleStale},
		{name: "nor does a deletion that found nothing", rule: ruleStale,
			history: history(send(0, put("k", put1)), send(1, Change{Key: "k", Action: Delete}).creates(), read(0, "k", ""))},
		{name: "a value from the future", history: history(read(0, "k", put1), send(0, put("k", put1))), rule: ruleWritten},
		{name: "a rejected write is visible", history: history(send(0, put("k", put1)).ends(Rejected), read(1, "k", put1)), rule: ruleRejected},
		{name: "an unknown write may be visible", history: history(send(0, put("k", put1)).ends(Unknown), read(0, "k", ""), read(0, "k", put1))},
		{name: "part of a transaction", history: history(send(0, put("a", put1), put("b", put1)), read(1, "a", put1, "b", "")), rule: ruleStale},
		{name: "part of a transaction on a torn page", history: history(send(0, put("a", put1), put("b", put1)), read(1, "a", put1, "b", "").with(torn))},
		{name: "a torn page misses a plain write of its session", history: history(send(0, put("a", put1)), read(0, "a", "", "b", "").with(torn)), rule: ruleStale},
		{name: "two orders of concurrent writes", rule: ruleCausal, history: history(send(0, put("k", put1)).at(1, 2), send(1, put("k", put2)).at(1, 2),
			read(2, "k", put1), read(2, "k", put2), read(3, "k", put2), read(3, "k", put1))},
		{name: "a retry in a new session has no dependencies", history: retriedInSession(1)},
		{name: "a retry in the same session keeps them", history: retriedInSession(0), rule: ruleStale},
	}
}

// retriedInSession returns a history in which a reader sees a retried write, but not the one before its first attempt.
func retriedInSession(session int) *History {
	return history(
		send(0, put("a", put1)),
		send(0, put("a", put2)),
		send(0, put("b", put1)).id("x").ends(Unknown),
		send(session, put("b", put1)).id("x").ends(Unknown),
		read(2, "b", put1),
		read(2, "a", put1),
	)
}

func durabilityCases() []testCase {
	expiring := Change{Key: "k", Action: Put, Value: fmt.Sprint(int64(put1)), TTL: 2 * time.Second}
	return []testCase{
		{name: "a lost write", history: history(send(0, put("k", put1)), read(1, "k", "").with(final)), rule: ruleStale},
		{name: "a write on a destroyed disk", history: history(send(0, put("k", put1)).with(lost), read(0, "k", "").with(final))},
		{name: "that does not excuse another write", rule: ruleStale,
			history: history(send(0, put("a", put1)).with(lost), send(0, put("b", put1)), read(1, "a", "", "b", "").with(final))},
		{name: "replicas differ", rule: ruleConverged,
			history: history(send(0, put("k", put1)).at(1, 2), send(1, put("k", put2)).at(1, 2), read(2, "k", put1).with(final), read(3, "k", put2).with(final))},
		{name: "the earlier write wins", history: history(send(0, put("k", put1)), send(1, put("k", put2)), read(2, "k", put1).with(final)), rule: ruleStale},
		{name: "the earlier write wins by a wrong clock", history: withClockError(history(send(0, put("k", put1)), send(1, put("k", put2)), read(2, "k", put1).with(final)))},
		{name: "a value expires", history: history(send(0, expiring), read(0, "k", "").at(3, 4))},
		{name: "a value expires early", history: history(send(0, expiring), read(0, "k", "")), rule: ruleStale},
		{name: "a value expires late", history: history(send(0, expiring), read(0, "k", put1).at(4, 5).with(quorumUp)), rule: ruleExpiry},
	}
}

func updateCases() []testCase {
	remove := Change{Key: "s", Action: Remove, Value: `"a"`}
	return []testCase{
		{name: "additions merge", history: history(send(0, add("k", add1)).gives(add1), send(1, add("k", add2)).gives(add2), read(2, "k", add1+add2).with(final))},
		{name: "an addition is lost", rule: ruleUpdate,
			history: history(send(0, add("k", add1)).gives(add1), send(1, add("k", add2)).gives(add2), read(2, "k", add2).with(final))},
		{name: "an addition counts twice", history: history(send(0, add("k", add1)).gives(add1), read(0, "k", 2*add1)), rule: ruleOnce},
		{name: "a reset discards a plain addition that did not see it",
			history: history(send(0, put("k", put1)), send(1, add("k", add1)).gives(add1), read(2, "k", put1).with(final))},
		{name: "but not one that saw it", rule: ruleUpdate,
			history: history(send(0, put("k", put1)), send(0, add("k", add1)).gives(put1+add1), read(2, "k", put1).with(final))},
		{name: "a command overrides a plain reset that it did not see",
			history: history(send(0, put("k", put1)), send(1, add("k", add1)).id("x").gives(add1), read(0, "k", add1).with(final))},
		{name: "a plain addition does not", rule: ruleStale,
			history: history(send(0, put("k", put1)), send(1, add("k", add1)).gives(add1), read(0, "k", add1).with(final))},
		{name: "a reset keeps later insertions", history: history(send(0, put("s", InitialSetValue("p"))), send(1, insert("s", "a")), read(2, "s", `["=p","a"]`).with(final))},
		{name: "a reset keeps an earlier insertion", rule: ruleStale,
			history: history(send(1, insert("s", "a")), send(0, put("s", InitialSetValue("p"))), read(2, "s", `["=p","a"]`).with(final))},
		{name: "a removal", history: history(send(0, insert("s", "a")), send(0, remove), read(0, "s", "[]"))},
		{name: "a removal without effect", history: history(send(0, insert("s", "a")), send(0, remove), read(0, "s", `["a"]`)), rule: ruleStale},
	}
}

func commandCases() []testCase {
	conditional := Change{Key: "k", Action: Delete, If: IfPresent}
	setup := send(0, put("a", put1), put("b", put1)).id("setup").creates()
	return []testCase{
		{name: "one of two swaps succeeds", history: history(setup, send(1, swap("a", put1, put2)).at(2, 3), send(2, swap("a", put1, 3*put1)).at(2, 3).failsOn(put2))},
		{name: "both succeed", history: history(setup, send(1, swap("a", put1, put2)).at(2, 3), send(2, swap("a", put1, 3*put1)).at(2, 3)), rule: ruleSerializable},
		{name: "both succeed on a plain write", rule: ruleSerializable,
			history: history(send(0, put("a", put1)), send(1, swap("a", put1, put2)).at(2, 3), send(2, swap("a", put1, 3*put1)).at(2, 3))},
		{name: "a key that was never written is present", history: history(send(0, Change{Key: "a", If: IfPresent})), rule: ruleStale},
		{name: "two deletions find the same value", rule: ruleSerializable, history: history(setup,
			send(1, Change{Key: "a", Action: Delete, If: IfPresent}).at(2, 3), send(2, Change{Key: "a", Action: Delete, If: IfPresent}).at(2, 3))},
		{name: "a retry in a new session need not see the past of the first attempt", history: history(
			send(0, put("k", put1)), send(0, add("k", add1)).id("x").ends(Unknown), send(1, add("k", add1)).id("x").gives(add1))},
		{name: "write skew", rule: ruleSerializable,
			history: history(setup, send(1, put("a", put2), expect("b", put1)).at(2, 3), send(2, put("b", put2), expect("a", put1)).at(2, 3))},
		{name: "write skew on plain writes", rule: ruleSerializable, history: history(
			send(0, put("a", put1)).creates().with(majority), send(0, put("b", put1)).creates().with(majority),
			send(1, expect("a", put1), put("b", put2)).at(100, 101), send(2, expect("b", put1), put("a", put2)).at(100, 101))},
		{name: "two windows start after a plain write has expired", rule: ruleSerializable, history: history(
			send(0, windowed(put("k", put1))).creates().with(majority),
			send(1, windowed(add("k", add1))).gives(add1).at(100, 101).until(103), send(2, windowed(add("k", add2))).gives(add2).at(100, 101).until(103))},
		{name: "a command misses an earlier one", rule: ruleUpdate,
			history: history(send(0, add("k", add1)).id("x").gives(add1), send(1, add("k", add2)).id("y").gives(add2))},
		{name: "an unknown command explains an absent key",
			history: history(setup, send(1, Change{Key: "a", Action: Delete, If: IfPresent}).ends(Unknown), send(2, swap("a", put1, put2)).failsOn(""))},
		{name: "a plain transaction need not be committed", history: history(send(0, put("a", put1), put("b", put1)).with(notCommitted))},
		{name: "one that requires a quorum must be", rule: ruleCommitted,
			history: history(send(0, put("a", put1), put("b", put1)).creates().with(requireQuorum, notCommitted))},
		{name: "a command misses a plain transaction", history: history(send(0, put("a", put1), put("b", put1)), send(1, swap("a", put1, put2)).failsOn(""))},
		{name: "a command misses a transaction that required a quorum", rule: ruleStale,
			history: history(send(0, put("a", put1), put("b", put1)).creates().with(requireQuorum), send(1, swap("a", put1, put2)).failsOn(""))},
		{name: "a condition fails although it holds", history: history(setup, send(1, swap("a", put1, put2)).failsOn(put1)), rule: ruleResponse},
		{name: "a bound is exceeded", history: history(send(0, Change{Key: "k", Action: Add, Value: "9", Max: 3}).gives(add3)), rule: ruleResponse},
		{name: "a lease after another has expired", history: history(acquire(0, "a", 1), acquire(1, "b", 2).at(4, 5))},
		{name: "two holders of a lease", history: history(acquire(0, "a", 1), acquire(1, "b", 2)), rule: ruleStale},
		{name: "a fencing token falls", history: history(acquire(0, "a", 2), acquire(1, "b", 1).at(4, 5)), rule: ruleSerializable},
		{name: "a retry is replayed", history: history(send(0, add("k", add1)).id("x").gives(add1), send(1, add("k", add1)).id("x").gives(add1).with(replayed))},
		{name: "a retry is executed again", rule: ruleOnce, history: history(send(0, put("k", put1)).id("x"), send(1, put("k", put1)).id("x"))},
		{name: "an idempotency key is accepted for other changes", rule: ruleOnce, history: history(send(0, put("k", put1)).id("x"), send(0, put("k", put2)).id("x"))},
		{name: "a rejected write without a condition uses up its idempotency key", rule: ruleOnce,
			history: history(send(0, put("k", put1)).id("x").ends(Rejected), send(0, put("l", put1)).id("x").ends(Reused))},
		{name: "a rejected condition may have been recorded", history: history(
			send(0, conditional).id("x").ends(Rejected), send(0, put("l", put1)).id("x").ends(Reused))},
		{name: "a condition that reached no leader uses up its idempotency key", rule: ruleOnce, history: history(
			send(0, conditional).id("x").ends(Rejected).with(func(c *Call) { c.Unlogged = true }), send(0, put("l", put1)).id("x").ends(Reused))},
		{name: "an unused idempotency key is rejected", rule: ruleOnce, history: history(send(0, put("k", put1)).id("x").ends(Reused))},
		{name: "a write and its retry both take effect", rule: ruleStale, history: history(
			send(0, put("k", put1)).id("x").ends(Unknown), read(1, "k", put1), send(1, put("k", put2)), send(0, put("k", put1)).id("x"), read(1, "k", put1))},
	}
}

// anomalyCases returns the anomalies of a store that applies commands before they are committed, or merges them
// wrongly.
func anomalyCases() []testCase {
	transfer, reversed := []Change{add("a", add1), add("b", add1)}, []Change{add("b", add1), add("a", add1)}
	return []testCase{
		{name: "a snapshot misses a majority write", rule: ruleStale, history: history(send(0, put("k", put1)).with(majority), read(1, "k", "").with(barrier))},
		{name: "a snapshot misses a write on one replica", history: history(send(0, put("k", put1)), read(1, "k", "").with(barrier))},
		{name: "a command misses a majority write", rule: ruleStale,
			history: history(send(0, put("k", put1)).with(majority), send(1, Change{Key: "k", Action: Put, Value: fmt.Sprint(int64(put2)), If: IfAbsent}))},
		{name: "a counter goes back", rule: ruleUpdate,
			history: history(send(0, add("k", add1)).id("x").ends(Unknown), read(1, "k", add1), send(2, add("k", add2)).id("y").gives(add2), read(1, "k", add2))},
		{name: "a rejected request undoes a majority write", rule: ruleStale,
			history: history(send(0, put("k", put1)), send(0, put("k", put2)).with(majority), send(1, swap("k", 3*put1, 4*put1)).ends(Rejected), read(0, "k", put1))},
		{name: "a failed condition undoes a plain write", rule: ruleStale,
			history: history(send(0, put("k", put1)), send(0, put("k", put2)), send(1, swap("k", 3*put1, 4*put1)).failsOn(put2), read(0, "k", put1))},
		{name: "part of a command", rule: ruleStale, history: history(send(0, put("a", put1), put("b", put1)).id("x").creates(), read(1, "a", put1, "b", ""))},
		{name: "an acknowledged command goes back", rule: ruleUpdate,
			history: history(send(0, add("k", add1)).id("x").gives(add1), read(1, "k", add1).with(quorumUp), read(1, "k", ""))},
		{name: "an insertion after a committed PUT is lost", rule: ruleUpdate,
			history: history(send(0, put("s", InitialSetValue("p"))).id("x").creates(), send(1, insert("s", "a")).id("y").with(quorumUp), read(1, "s", `["=p"]`))},
		{name: "a reordered retry is rejected", rule: ruleOnce,
			history: history(send(0, transfer...).id("x").gives(add1, add1), send(0, reversed...).id("x").ends(Reused))},
		{name: "an earlier deletion wipes a set", rule: ruleUpdate,
			history: history(send(0, Change{Key: "s", Action: Delete}), send(1, insert("s", "a")).id("x").creates().with(quorumUp), read(1, "s", ""))},
		{name: "the reset of a busy counter is lost", rule: ruleStale, history: history(send(0, add("k", add1)).id("x").gives(add1),
			send(0, put("k", put1)).at(2, 3).with(committed), send(1, add("k", add2)).id("y").gives(add1+add2).at(2, 3), read(0, "k", add1+add2))},
		{name: "a PUT ignores a transaction of its session", rule: ruleStale,
			history: history(send(0, put("a", put1), put("b", put1)), send(0, put("a", put2)).creates())},
		{name: "a reordered transaction is applied twice", rule: ruleOnce,
			history: history(send(0, transfer...).id("x").gives(add1, add1), send(0, reversed...).id("x").gives(2*add1, 2*add1))},
		{name: "a replayed command is lost", rule: ruleUpdate,
			history: history(send(0, insert("s", "a")).creates().id("x").with(replayed), read(0, "s", ""))},
		{name: "a retry runs again after a concurrent plain write", rule: ruleOnce,
			history: history(send(0, put("k", put1)).id("x").at(0, 2), send(1, put("k", put2)).at(1, 3), send(0, put("k", put1)).id("x").at(4, 5))},
	}
}

// TestCheck runs small histories that differ from a correct one in one respect. Together they violate every rule.
func TestCheck(t *testing.T) {
	seen := make(map[string]bool)
	for _, c := range slices.Concat(readCases(), durabilityCases(), updateCases(), commandCases(), expiryCases(), anomalyCases(),
		strongCases(), streamCases(), touchCases(), revisionCases(), previousCases(), directoryCases(), guardCases()) {
		got := Violation{}
		if v := Check(c.history); v != nil {
			got = *v
		}
		if got.Rule != c.rule.Name || got.Undecided {
			t.Errorf("%s: got %+v, want rule %q", c.name, got, c.rule.Name)
		}
		seen[got.Rule] = true
	}
	for _, r := range Rules() {
		if !seen[r.Name] {
			t.Errorf("no history shows %s", r.Name)
		}
	}
}

func TestDecode(t *testing.T) {
	highest := NthCounterPutValue(MaxResets)
	for i := range MaxAdditions {
		highest += 2 * NthAdditionAmount(i)
	}
	if v := decodeValue(fmt.Sprint(highest)); highest >= 1<<53 || v.base != fmt.Sprint(NthCounterPutValue(MaxResets)) || len(v.updates) != 2*MaxAdditions {
		t.Errorf("the highest counter, %d, decodes to %+v", highest, v)
	}
}
