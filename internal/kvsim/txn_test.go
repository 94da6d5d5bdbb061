package kvsim

import (
	"strings"
	"testing"
)

// TestDeedsAreNotHollow checks that the transaction workload is not vacuous: every kind succeeds, some transactions
// fail or are replayed, reads return balances to compare, and few pages are torn.
func TestDeedsAreNotHollow(t *testing.T) {
	for name, kinds := range map[string][]txnKind{
		"transfers": {txnTransfer, txnSwap},
		"changes":   {txnTransfer, txnSwap, txnAdd, txnInsert, txnRemove, txnWrite, txnDelete, txnAcquire, txnRenew, txnRelease, txnFencedAdd},
	} {
		runner, made := NewRunner(scenarioNamed(name)), map[txnKind]int{}
		var failed, replayed, pages, torn, sums int
		const runs = 20
		for seed := range uint64(runs) {
			runner.Run(seed)
			r := runner.run
			for _, a := range r.clientLog.txns {
				switch {
				case a.failed():
					failed++
				case a.succeeded() && a.responses[0].Repeated: // the first response was lost
					replayed++
					fallthrough
				case a.succeeded():
					made[a.plan.Txn.Kind]++
				}
			}
			for s := range pointersTo(r.clientLog.reads) {
				if s.number < 0 || r.plan[s.number].Kind == listRange && s.about&(s.about-1) == 0 {
					continue // not a page
				}
				if pages++; s.torn {
					torn++
				} else if value, _ := s.valueOf(addedAccounts[0]); value != "" {
					sums++
				}
			}
		}
		t.Logf("%s, %d runs: made %v, failed %d, replayed %d, pages %d, torn %d, with a balance %d", name, runs, made, failed, replayed, pages, torn, sums)
		for _, kind := range kinds {
			if made[kind] < runs/2 {
				t.Errorf("%s: %s succeeds %d times in %d runs", name, txnSyntaxes[kind].word, made[kind], runs)
			}
		}
		if min(failed, replayed, sums) < runs/2 || 20*torn > pages {
			t.Errorf("%s: %d failures, %d lost responses, %d balances; %d of %d pages are torn", name, failed, replayed, sums, torn, pages)
		}
	}
}

func TestInvalidTxnsInCapsules(t *testing.T) {
	changes := scenarioSystem{scenarioNamed("changes")}
	for line, want := range map[string]string{
		"transfer xa0 1+0x1":      `invalid keys "xa0" for transfer`,
		"transfer xa0,k1 1+0x1":   `invalid keys "xa0,k1" for transfer`,
		"add xc0":                 "add needs a valid amount",
		"add xc0 3":               "add needs a valid amount",
		"write xg0,xg1 text":      "write needs a JSON value",
		"erase xg0,xg1 sometimes": `unknown flag "sometimes"`,
		"repeat twice":            "must be followed by unanswered or anyway",
	} {
		if _, err := changes.ParseRequest(nil, strings.Fields(line), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
	if _, err := (scenarioSystem{Standard()}).ParseRequest(nil, []string{"erase", "xg0"}, nil); err == nil {
		t.Error("a scenario without transactions accepts one")
	}
}
