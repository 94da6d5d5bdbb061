package suite

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/client"
)

const (
	soakSharedKeys  = 40 // keys that all sessions write and read
	soakPrivateKeys = 8  // keys private to each session

	// expirySlack is the tolerance for expiry times: how far the nodes' hybrid logical clocks may differ from the
	// physical clock, which they all share.
	expirySlack = 100 * time.Millisecond
)

// soakSession gets, puts and deletes keys in the soak test. It tracks the expected values of the keys that only it
// writes.
//
// Its calls are causal. It makes none that needs a quorum, because such a call must wait for the session's
// earlier writes, which a mute node cannot replicate.
type soakSession struct {
	soakCaller
	number int
	writes int // count so far; makes each value unique
	owned  [soakPrivateKeys]privateKeyState
}

// privateKeyState is the expected state of a key that only one session writes.
type privateKeyState struct {
	generation     int       // incremented to switch keys after a failed write, whose outcome may be unknown
	value          string    // "" if the key is absent
	earliest, last time.Time // bounds of the expiry time
}

func (c *soakSession) callAtRandom() {
	switch key := rand.IntN(soakSharedKeys); rand.IntN(10) {
	case 0, 1:
		c.writeSharedKey(key)
	case 2, 3, 4, 5:
		c.readSharedKey(key)
	case 6, 7:
		c.writePrivateKey(key % soakPrivateKeys)
	default:
		c.readPrivateKey(key % soakPrivateKeys)
	}
}

// put writes a globally unique value.
func (c *soakSession) put(key string, options ...client.Option) (value string, call soakCall) {
	c.writes++
	value = fmt.Sprintf("%d-%d", c.number, c.writes)
	return value, c.call("Put", key, func(ctx context.Context) error { return c.store.Put(ctx, key, value, options...) })
}

// get returns the value of a key, or "" if it does not exist.
func (c soakCaller) get(key string) (value string, call soakCall) {
	call = c.call("Get", key, func(ctx context.Context) error {
		_, err := c.store.Get(ctx, key, &value)
		return err
	})
	return value, call
}

func sharedKeyName(key int) string { return fmt.Sprint("shared-", key) }

func (c *soakSession) writeSharedKey(key int) {
	value, call := c.put(sharedKeyName(key))
	c.record.addToHistory(c.number, checker.Write, value, call)
}

func (c *soakSession) readSharedKey(key int) {
	if value, call := c.get(sharedKeyName(key)); call.err == nil {
		c.record.addToHistory(c.number, checker.Read, value, call)
	}
}

// listSharedKeys checks that a listing has all shared keys, which are never deleted.
func listSharedKeys(c soakCaller) {
	var keys []string
	call := c.call("Keys", "shared-", func(ctx context.Context) error {
		for key, err := range c.store.Keys(ctx, "shared-") {
			if err != nil {
				return err
			}
			keys = append(keys, key)
		}
		return nil
	})
	if call.err == nil && len(keys) != soakSharedKeys {
		c.record.reportViolation("%v returned %d of %d keys: %v", call, len(keys), soakSharedKeys, keys)
	}
}

func (c *soakSession) privateKeyName(i int) string {
	return fmt.Sprintf("own-%d-%d-%d", c.number, i, c.owned[i].generation)
}

// writePrivateKey either deletes a key that only this session uses, or writes it with a random TTL of 1 to 30 seconds.
func (c *soakSession) writePrivateKey(i int) {
	k, key := &c.owned[i], c.privateKeyName(i)
	var call soakCall
	if k.value != "" && rand.IntN(3) == 0 {
		found := ""
		call = c.call("Delete", key, func(ctx context.Context) error {
			existed, err := c.store.Delete(ctx, key)
			if existed {
				found = k.value
			}
			return err
		})
		k.check(c.record, call, found)
		k.value = ""
	} else {
		ttl := time.Duration(1+rand.IntN(30)) * time.Second
		k.value, call = c.put(key, client.TTL(ttl))
		k.earliest, k.last = call.from.Add(ttl-expirySlack), call.to.Add(ttl+expirySlack)
	}
	if call.err != nil {
		*k = privateKeyState{generation: k.generation + 1}
	}
}

func (c *soakSession) readPrivateKey(i int) {
	value, call := c.get(c.privateKeyName(i))
	c.owned[i].check(c.record, call, value)
}

// check compares the value that a call found, or "" for none, with the value and expiry time that were last written.
func (k *privateKeyState) check(record *soakRecord, call soakCall, found string) {
	switch {
	case call.err != nil:
	case found == "" && k.value != "" && call.to.Before(k.earliest):
		record.reportViolation("%v took %v and found nothing, %v before %q expires", call, call.took(), k.earliest.Sub(call.to), k.value)
	case found != "" && found != k.value:
		record.reportViolation("%v found %q, but its session had written %q", call, found, k.value)
	case found != "" && call.from.After(k.last):
		record.reportViolation("%v found %q, %v after it expired", call, found, call.from.Sub(k.last))
	}
}
