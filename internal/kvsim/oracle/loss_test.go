package oracle

import (
	"testing"
	"time"
)

// TestLostCommand checks histories with an unacknowledged command that session 1 has seen, and that may be lost after
// 10 seconds.
func TestLostCommand(t *testing.T) {
	create := put("k", put1)
	create.If = IfAbsent
	unconditional, conditional := send(0, put("k", put1)).id("x"), send(0, create).id("x")
	retry, overwrite := send(0, put("k", put1)).id("x").creates().at(20, 21), send(1, put("k", put2)).creates().at(11, 12)
	for _, test := range []struct {
		name    string
		command call
		then    []call
		rule    Rule
	}{
		{"the retry times out", unconditional, []call{retry.ends(Unknown), read(1, "k", "").with(final)}, Rule{}},
		{"it runs again", unconditional, []call{read(1, "k", "").with(barrier).at(11, 12), retry, read(1, "k", put1).with(final)}, Rule{}},
		{"it replaces a later write", unconditional, []call{overwrite, unconditional, read(1, "k", put1).with(final)}, Rule{}},
		{"likewise, without a response", unconditional, []call{overwrite, unconditional.ends(Unknown), read(1, "k", put1).with(final)}, Rule{}},
		{"a replica lags behind the second run", unconditional, []call{retry, read(1, "k", "")}, Rule{}},
		{"the second run fails", conditional, []call{overwrite, conditional.failsOn(put2)}, Rule{}},
		{"the second run is lost", unconditional, []call{retry, read(2, "k", "").with(final)}, ruleStale},
		{"it is missing before the loss", unconditional, []call{read(2, "k", "").with(barrier), retry}, ruleStale},
		{"it returns before the loss", unconditional, []call{send(1, put("k", put2)), read(1, "k", put1), unconditional.at(20, 21)}, ruleStale},
		{"it is missing although it has survived", unconditional, []call{read(1, "k", "").at(11, 12), retry.with(replayed)}, ruleStale},
	} {
		t.Run(test.name, func(t *testing.T) {
			first := test.command.ends(Unknown)
			first.LostAt = 10 * time.Second
			var got Violation
			if v := Check(history(append([]call{first, read(1, "k", put1)}, test.then...)...)); v != nil {
				got = *v
			}
			if got.Rule != test.rule.Name {
				t.Errorf("got %q (%s), want %q", got.Rule, got.Explanation, test.rule.Name)
			}
		})
	}
}

// TestPartlyLostTransaction checks a transaction that is replayed after the shard of its key "a" was destroyed.
func TestPartlyLostTransaction(t *testing.T) {
	transaction := send(0, put("a", put1), put("b", put1)).id("x").creates()
	first, replay := transaction.ends(Unknown), transaction.with(replayed).at(20, 21)
	first.LostAt = 10 * time.Second
	for _, test := range []struct {
		name     string
		lostKeys []string
		read     call
		rule     Rule
	}{
		{"the destroyed key is missing", []string{"a"}, read(1, "a", "", "b", put1), Rule{}},
		{"the other key is missing", []string{"a"}, read(1, "a", put1, "b", ""), ruleStale},
		{"both keys are in one shard", nil, read(1, "a", "", "b", ""), ruleStale},
	} {
		t.Run(test.name, func(t *testing.T) {
			replay.LostKeys = test.lostKeys
			var got Violation
			if v := Check(history(first, replay, test.read.with(final))); v != nil {
				got = *v
			}
			if got.Rule != test.rule.Name {
				t.Errorf("got %q (%s), want %q", got.Rule, got.Explanation, test.rule.Name)
			}
		})
	}
}
