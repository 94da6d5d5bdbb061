//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSetAsideAfterDeletion deletes a node, restarts it, and adds it to the other shard. If it is deleted while it is
// down, it has writes that no other node has.
func TestSetAsideAfterDeletion(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, down := range []bool{false, true} {
		t.Run(fmt.Sprint("down=", down), func(t *testing.T) {
			d := newDisaster(t, 5, "SHARD_COUNT=2")
			home := d.request(t, 0, "GET", shardsPath+"node-shard-id", "").Members["shard-id"]
			other, member := map[string]string{"1": "2", "2": "1"}[fmt.Sprint(home)], `{"socket-address":"`+d.Addresses[0]+`"}`
			for i := range 30 {
				d.put(t, 0, fmt.Sprint("own", i), "?w=1")
			}
			if down {
				key := "lost"
				for fmt.Sprint(d.write(t, 0, "PUT", keysPath+key, `{"value":1}`).Members["shard-id"]) == other {
					key += "+"
				}
				d.writeAlone(t, func() { d.write(t, 0, "PUT", keysPath+key+"?w=1", `{"value":2}`) })
			}
			poll.Until(t, "the node is deleted", func() bool { return d.request(t, 1, "DELETE", viewPath, member).Status == 404 })
			if down {
				d.start(t, 0)
			}
			poll.Until(t, "the node knows that", func() bool { _, err := os.Stat(filepath.Join(d.DataDir(0), "MEMBERSHIP")); return err == nil })
			d.stop(0)
			d.start(t, 0)
			d.write(t, 1, "PUT", viewPath, member)
			poll.Until(t, "the node has a shard", func() bool { return d.request(t, 1, "PUT", shardsPath+"add-member/"+other, member).Status == 200 })
			d.waitReady(t)
			aside := filepath.Join(d.DataDir(0), "set-aside-incarnation-1")
			poll.Until(t, "the copy is removed or kept", func() bool {
				_, err := os.Stat(filepath.Join(aside, "UNIQUE-KEYS"))
				return err == nil || !d.hasSetAside(0)
			})
			if d.hasSetAside(0) != down {
				t.Fatalf("the copy is kept: %t, want %t", !down, down)
			}
			if down {
				moved := filepath.Join(t.TempDir(), filepath.Base(aside))
				if err := os.Rename(aside, moved); err != nil {
					t.Fatal(err)
				}
				command(t, exitOK, "recover", moved, "--data-dir", t.TempDir(), "--allow-missing-shards")
			}
		})
	}
}

// writeAlone calls write while only node 0 runs. Afterwards, all nodes except that one run.
func (c *cluster) writeAlone(t *testing.T, write func()) {
	for i := 1; i < len(c.Addresses); i++ {
		c.stop(i)
	}
	write()
	c.stop(0)
	for i := 1; i < len(c.Addresses); i++ {
		c.start(t, i)
		c.until(t, i, "/healthz", isOK)
	}
}

// TestSpareReportsLostWrites removes a node that has unreplicated writes, and lets it return without a shard.
func TestSpareReportsLostWrites(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 4)
	node := c.Addresses[0]
	member := `{"socket-address":"` + node + `"}`
	for _, key := range []string{"kept", "revoked", "overwritten", "deleted", "counter"} {
		c.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":1}`)
	}
	c.writeAlone(t, func() {
		for _, key := range []string{"created", "overwritten", "superseded", "superseded-later"} {
			c.write(t, 0, "PUT", keysPath+key+"?w=1", `{"value":2}`)
		}
		c.write(t, 0, "DELETE", keysPath+"deleted?w=1", "")
		c.write(t, 0, "POST", keysPath+"counter?w=1", `{"add":1}`)
	})
	poll.Until(t, "the node is deleted", func() bool { return c.request(t, 1, "DELETE", viewPath, member).Status == 404 })
	c.write(t, 1, "PUT", keysPath+"superseded?w=all", `{"value":3}`)
	c.write(t, 1, "POST", keysPath+"counter?w=all&quorum=false", `{"add":1}`)
	c.write(t, 1, "DELETE", keysPath+"revoked?w=all", "")
	for i := 1; i < len(c.Addresses); i++ {
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).Tombstones == 0 })
	}
	c.write(t, 1, "PUT", viewPath, member)
	c.start(t, 0)
	wantStatus(t, c.Addresses[1], exitFailed, "problem (data-set-aside): "+node, "5 keys", `"created"`)

	// The problem survives a restart, and does not name keys to a client that may only observe.
	c.stop(0)
	secret := auth.NewSecret()
	c.start(t, 0, "CLIENTS="+writeInput(t, "observer "+auth.HashSecret(secret)+" observe\n"), "SECURITY_DOWNGRADE=allow")
	c.until(t, 0, "/healthz", isOK)
	poll.Until(t, "the problem has no keys", func() bool {
		problems := fmt.Sprint(c.request(t, 0, "GET", "/sequitur/status", "", "Authorization", "Bearer "+secret).Members["problems"])
		return strings.Contains(problems, "5 keys") && !strings.Contains(problems, "created")
	})
	for _, action := range []string{"keys", "discard"} {
		command(t, exitFailed, "set-aside", action, node, "--client-secret-file", writeInput(t, secret))
	}
	c.stop(0)
	c.start(t, 0, "SECURITY_DOWNGRADE=allow")
	c.waitReady(t)

	c.write(t, 1, "PUT", keysPath+"superseded-later?w=all", `{"value":3}`)
	list, _ := command(t, exitOK, "set-aside", "keys", node)
	wantLines(t, list, `updated "counter"`, `unknown "created"`, `deleted "deleted"`, `written "overwritten"`)
	export := []string{"export", filepath.Join(c.DataDir(0), "set-aside-incarnation-1"), "--keys", writeInput(t, list)}
	lost, _ := command(t, exitOK, export...)
	wantLines(t, lost, `{"key":"overwritten","value":2}`)
	lost, _ = command(t, exitOK, append(export, "--include-unknown")...)
	wantLines(t, lost, `{"key":"created","value":2}`, `{"key":"overwritten","value":2}`)
	command(t, exitFailed, "set-aside", "discard", node)
	command(t, exitOK, "set-aside", "discard", node, "--force")
	wantStatus(t, node, exitOK)
	if c.hasSetAside(0) {
		t.Error("the copy was not discarded")
	}
}
