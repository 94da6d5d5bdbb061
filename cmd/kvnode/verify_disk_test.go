//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// damageTable restarts a node, which then has its records in a table, and damages that. It returns the file's name.
func (c *cluster) damageTable(t *testing.T, i int) string {
	t.Helper()
	c.stop(i)
	c.start(t, i)
	c.waitReady(t)
	tables, _ := filepath.Glob(filepath.Join(c.DataDir(i), "store", "*.sst"))
	if len(tables) != 1 {
		t.Fatalf("tables %v, want one", tables)
	}
	f, err := os.OpenFile(tables[0], os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt([]byte("damage"), 20)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return "store/" + filepath.Base(tables[0])
}

func TestVerifyRepairsAllDisks(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	for k := range 20 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, k, "?w=all"), `{"value":1}`)
	}
	var want []string
	for i, address := range c.Addresses {
		want = append(want, address+" agrees with 2 other replicas\n  damaged file, repaired: "+c.damageTable(t, i))
	}
	stdout, _ := command(t, exitDiffered, "verify", c.Addresses[0])
	wantText(t, stdout, want...)
	c.Kill()
	c.startAll(t)
	c.waitReady(t)
	for i := range c.Addresses {
		for k := range 20 {
			c.want(t, i, "GET", fmt.Sprint(keysPath, k), "", 200, api.FoundBody("*", "1", "1"))
		}
	}
	command(t, exitOK, "verify", c.Addresses[0])
}

func TestVerifyChecksSpares(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1", "SHARD_REPLICAS=2")
	spare := -1
	poll.Until(t, "verify omits a healthy spare", func() bool {
		code, stdout, _ := execute(t.Context(), nil, "verify", c.Addresses[0])
		spare = slices.IndexFunc(c.Addresses, func(address string) bool { return !strings.Contains(stdout, address) })
		return code == exitOK && spare >= 0
	})
	if err := os.WriteFile(filepath.Join(c.DataDir(spare), "SEQUITUR"), []byte("damage"), 0o600); err != nil {
		t.Fatal(err)
	}
	owner := c.Addresses[(spare+1)%3]
	_, stdout, _ := execute(t.Context(), nil, "verify", owner) // the exit code depends on which check comes first
	wantText(t, stdout, "spare: "+c.Addresses[spare]+"\n  damaged file, repaired")
	c.stop(spare)
	command(t, exitOK, "verify", owner)
}

func drillDiskDamaged(t *testing.T, d *drill) {
	d.begin(t, 2)
	name := d.damageTable(t, 1)
	_, _ = d.try(1, "GET", "/sequitur/backup", "") // meets the damage before the background check does
	poll.Until(t, "the file is repaired", func() bool { return d.metrics(t, 1)["sequitur_disk_repaired_files_total"] == 1 })
	d.wantNoticed(t, d.Addresses[1]+" has repaired damage in "+name, "SequiturDiskDamaged")
	d.run(t, exitOK, "repaired earlier: "+name)
}
