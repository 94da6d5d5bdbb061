//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSetAsideAfterDeletion deletes a node, restarts it, and adds it to the other shard, where no key can be compared.
func TestSetAsideAfterDeletion(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, down := range []bool{false, true} {
		t.Run(fmt.Sprint("down=", down), func(t *testing.T) {
			d := newDisaster(t, 5, "SHARD_COUNT=2")
			home := d.request(t, 0, "GET", shardsPath+"node-shard-id", "").Members["shard-id"]
			other, member := map[string]string{"1": "2", "2": "1"}[fmt.Sprint(home)], `{"socket-address":"`+d.Addresses[0]+`"}`
			for i := range 30 {
				d.put(t, 0, fmt.Sprint("own", i), "")
			}
			if down {
				d.stop(0)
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
