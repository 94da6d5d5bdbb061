//go:build linux

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// loseRecord writes a key to all replicas, and restarts one of them without the key's record.
func (c *cluster) loseRecord(t *testing.T, i int, key string) {
	t.Helper()
	c.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":1}`)
	c.stop(i)
	c.append(t, i, core.Record{Key: []byte("v" + key)})
	c.start(t, i)
}

func TestVerifyAfterRollback(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	c.write(t, 0, "PUT", keysPath+"first?w=all", `{"value":1}`)
	snapshot := c.snapshot(t, 0)
	for i := range 5 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, "before", i, "?w=all"), `{"value":1}`)
	}
	c.stop(1, 2)
	c.rollBack(t, 0, snapshot)
	c.start(t, 0)
	poll.Until(t, "the node serves", func() bool { r, err := c.try(0, "GET", keysPath+"first", ""); return err == nil && r.Status == 200 })
	for i := range 6 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, "after", i), `{"value":2}`)
	}
	stdout, _ := command(t, exitFailed, "verify", c.Addresses[0])
	wantText(t, stdout, c.Addresses[1]+" did not respond", c.Addresses[0]+" cannot reach")

	c.start(t, 1)
	c.start(t, 2)
	poll.Until(t, "each node has repaired five keys", func() bool {
		c.waitReady(t)
		return c.metrics(t, 0)["sequitur_repaired_keys_total"]+c.metrics(t, 1)["sequitur_repaired_keys_total"]+c.metrics(t, 2)["sequitur_repaired_keys_total"] == 15
	})
	wantStatus(t, c.Addresses[0], exitFailed, "problem (replicas-differed)")
	stdout, _ = command(t, exitOK, "verify", c.Addresses[1])
	wantText(t, stdout, "in the background: 5 keys\n    before0\n", "in the background: 5 keys\n    after0\n", "all replicas agree")
	wantStatus(t, c.Addresses[0], exitOK)
	for i := range c.Addresses {
		c.want(t, i, "GET", keysPath+"before4", "", 200, api.FoundBody("*", "1", "1"))
		c.want(t, i, "GET", keysPath+"after0", "", 200, api.FoundBody("*", "2", "1"))
	}
}

func TestVerifyUnderLoad(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2")
	l := c.load(t, "load", false, 0, 1, 2, 3)
	for range 10 {
		if stdout, _ := command(t, exitOK, "verify", c.Addresses[0]); strings.Count(stdout, "agrees with 1 other replica\n") != 4 || strings.Contains(stdout, "repaired") {
			t.Fatal(stdout)
		}
	}
	if l.end(t) == 0 {
		t.Error("no key was written")
	}
}

func TestVerifyReportsItsResult(t *testing.T) {
	t.Parallel()
	const progress = `"replicas":[{"address":"b:1","up":true,"slots":8,"slots-left":%d}]`
	for name, test := range map[string]struct {
		status int
		last   string // the response to each GET
		code   int
		want   string
	}{
		"repairs":   {200, `{"repaired":4,"keys":["old","b\u001b[0m","","a"],` + fmt.Sprintf(progress, 0) + `}`, exitDiffered, "now agrees with 1 other replica\n  repaired: 3 keys\n    a\n"},
		"restart":   {200, `{"repaired":0}`, exitFailed, "restarted during the comparison"},
		"obstacle":  {200, `{"repaired":1,"obstacle":"no room"}`, exitFailed, "cannot compare: no room"},
		"rejection": {404, `{"error":"no such path"}`, exitFailed, "responded with 404: no such path"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var started atomic.Bool
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/sequitur/status":
					fmt.Fprintf(w, `{"message":"ok","address":%q,"serving":true,"members":[{"address":%[1]q,"shard-id":"1"}]}`, r.Host)
				case r.Method == http.MethodPost && !started.Swap(true):
					fmt.Fprintf(w, `{"repaired":1,"keys":["old"],`+progress+`}`, 8)
				default:
					w.WriteHeader(test.status)
					fmt.Fprint(w, test.last)
				}
			}))
			defer node.Close()
			stdout, _ := command(t, test.code, "verify", node.URL)
			if wantText(t, stdout, test.want); strings.Contains(stdout, "\x1b") || strings.Contains(stdout, "all replicas agree") {
				t.Errorf("the output is %q", stdout)
			}
		})
	}
}
