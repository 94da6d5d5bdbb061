package suite

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// Parameters of the bank accounts in the benchmark that transfers money with transactions.
const (
	accountPrefix  = "account-"
	maxAccounts    = 1000 // fits into one page of a listing
	openingBalance = 1000
	largestAmount  = 10
)

// account is a bank account in the transfer benchmark: its key, and the balance that it should have after all
// acknowledged transfers.
type account struct {
	key     string
	balance atomic.Int64
}

// transferBench is a benchmark in which clients move amounts between accounts in two shards. Each transfer is one
// idempotent transaction, which fails if the balance of the paying account would become negative.
type transferBench struct {
	shards  [2][]*account
	writers []*idempotentWriter
}

func setupTransferBench(sys *systemUnderTest) (roundFunc, error) {
	s, err := sys.startCluster(2*replicas, 2, true)
	if err != nil {
		return nil, err
	}
	var b transferBench
	if err := b.createAccounts(s, min(sys.keys, maxAccounts)); err != nil {
		return nil, err
	}
	for i := range defaultClients {
		conn, err := sys.connect(s.Addresses[i%len(s.Addresses)])
		if err != nil {
			return nil, err
		}
		b.writers = append(b.writers, newIdempotentWriter(conn))
	}
	if _, err := pollUntil(startTimeout, "the cluster does not accept transfers", func() (bool, error) { // a new cluster may reject the first transfers
		return b.tryRandomTransfer(b.writers[0])
	}); err != nil {
		return nil, err
	}
	return func(length time.Duration) (roundResult, error) {
		out, err := b.runRound(length)
		if err != nil {
			return out, err
		}
		if _, err := s.waitForConvergence(); err != nil {
			return out, err
		}
		return out, b.verifyBalances(s)
	}, nil
}

// createAccounts creates the given number of accounts, and more if needed so that each shard has at least one.
func (b *transferBench) createAccounts(s *cluster, accounts int) error {
	for i := 0; i < accounts || len(b.shards[0]) == 0 || len(b.shards[1]) == 0; i++ {
		a := &account{key: fmt.Sprint(accountPrefix, i)}
		a.balance.Store(openingBalance)
		var body struct {
			Shard int `json:"shard-id,string"`
		}
		payload := fmt.Sprintf(`{"value":%d}`, openingBalance)
		if err := s.requestJSON(&body, http.MethodPut, s.Addresses[0], keysPath+a.key, payload); err != nil {
			return err
		}
		b.shards[body.Shard%2] = append(b.shards[body.Shard%2], a)
	}
	_, err := s.waitForConvergence()
	return err
}

func (b *transferBench) runRound(length time.Duration) (roundResult, error) {
	var rejected atomic.Int64
	t, err := load.ForDuration(len(b.writers), length, func(i, _ int) (bool, error) {
		made, err := b.tryRandomTransfer(b.writers[i])
		if !made {
			rejected.Add(1)
		}
		return made, err
	})
	out := throughputResult(t)
	out.rejected = int(rejected.Load())
	return out, err
}

// tryRandomTransfer attempts a transfer between two random accounts and reports whether it was applied. If the store
// rejects the transfer without writing anything, it returns false and no error.
func (b *transferBench) tryRandomTransfer(p *idempotentWriter) (made bool, err error) {
	pick := func(shard int) *account { return b.shards[shard][rand.IntN(len(b.shards[shard]))] }
	side, amount := rand.IntN(2), 1+rand.Int64N(largestAmount)
	from, to := pick(side), pick(1-side)
	err = p.post(listingPath, fmt.Sprintf(`{"changes":[{"key":%q,"add":%d,"min":0},{"key":%q,"add":%d}]}`, from.key, -amount, to.key, amount))
	if errors.Is(err, errUnavailable) || p.status == http.StatusPreconditionFailed {
		return false, nil
	}
	if err == nil {
		from.balance.Add(-amount)
		to.balance.Add(amount)
	}
	return err == nil, err
}

// verifyBalances lists the accounts on every node and checks their balances against the acknowledged transfers.
func (b *transferBench) verifyBalances(s *cluster) error {
	for _, address := range s.Addresses {
		var page struct {
			Entries []struct {
				Key   string `json:"key"`
				Value int64  `json:"value"`
			} `json:"entries"`
		}
		if err := s.requestJSON(&page, http.MethodGet, address, listingPath+"?values=true&prefix="+accountPrefix, ""); err != nil {
			return err
		}
		listed := make(map[string]int64)
		for _, entry := range page.Entries {
			listed[entry.Key] = entry.Value
		}
		for _, accounts := range b.shards {
			for _, a := range accounts {
				if has, want := listed[a.key], a.balance.Load(); has != want || has < 0 {
					return fmt.Errorf("account %s has the balance %d at node %s, but the acknowledged transfers should leave %d",
						a.key, has, address, want)
				}
			}
		}
	}
	return nil
}
