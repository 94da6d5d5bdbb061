//go:build linux

package main

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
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

// wantVerified runs kvnode verify, which must succeed, and returns its output. On a busy machine, a node or its disk
// may briefly seem down, so it repeats a comparison that is incomplete and has repaired nothing.
func wantVerified(t *testing.T, address string) (output string) {
	t.Helper()
	poll.UntilNil(t, "a complete comparison", func() error {
		code, stdout, stderr := execute(t.Context(), nil, "verify", address)
		if code == exitOK {
			output = stdout
			return nil
		}
		err := fmt.Errorf("kvnode verify: exit code %d\n%s%s", code, stdout, stderr)
		if !strings.Contains(stderr, "the comparison is incomplete") || strings.Contains(stdout, "repaired") {
			t.Fatal(err)
		}
		return err
	})
	return output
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
	c.waitServing(t)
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
	wantVerified(t, c.Addresses[0])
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
	wantVerified(t, owner)
}

func drillDiskDamaged(t *testing.T, d *drill) {
	d.begin(t, 2)
	name := d.damageTable(t, 1)
	_, _ = d.try(1, "GET", "/sequitur/backup", "") // meets the damage before the background check does
	poll.Until(t, "the file is repaired", func() bool { return d.metrics(t, 1)["sequitur_disk_repaired_files_total"] == 1 })
	d.wantNoticed(t, d.Addresses[1]+" has repaired damage in "+name, "SequiturDiskDamaged")
	d.run(t, exitOK, "repaired earlier: "+name)
}

const coldKeys = 150

// coldValue returns an incompressible value, of which coldKeys exceed the memory that newColdCluster has for values.
func coldValue(k int) string {
	value := make([]byte, 150_000)
	_, _ = rand.NewChaCha8([32]byte{byte(k)}).Read(value) // never fails
	return base64.StdEncoding.EncodeToString(value)
}

func coldPath(k int) string { return fmt.Sprintf("%s%03d", keysPath, k) }

// newColdCluster returns a cluster whose first node has restarted, so that its last keys are cold.
func newColdCluster(t *testing.T, nodes int) *cluster {
	c := newClusterIn(t, t.TempDir(), nodes, "MAX_MEMORY=64MiB")
	for k := range coldKeys {
		c.write(t, 0, "PUT", coldPath(k)+"?w=all", `{"value":"`+coldValue(k)+`"}`)
	}
	c.killAndRestart(t, 0)
	poll.Until(t, "no compaction is copying values", func() bool {
		before := c.tables()
		code, _, _ := execute(t.Context(), nil, "verify", c.Addresses[0])
		return code == exitOK && slices.Equal(before, c.tables())
	})
	return c
}

// tables returns the paths of the first node's tables.
func (c *cluster) tables() []string {
	paths, _ := filepath.Glob(filepath.Join(c.DataDir(0), "store", "*.sst")) // the pattern is valid
	return paths
}

func (c *cluster) killAndRestart(t *testing.T, i int) {
	t.Helper()
	c.Nodes[i].Kill()
	c.start(t, i)
	c.waitReady(t, i)
}

// damageValues overwrites a part of some values in the first node's tables.
func (c *cluster) damageValues(t *testing.T, keys ...int) {
	t.Helper()
	sendSignal(t, c.Nodes[0], syscall.SIGSTOP) // or a repair could save the second value
	defer sendSignal(t, c.Nodes[0], syscall.SIGCONT)
	for _, k := range keys {
		part := []byte(coldValue(k)[1000:1040])
		for _, path := range c.tables() {
			f, err := os.OpenFile(path, os.O_RDWR, 0)
			if errors.Is(err, os.ErrNotExist) {
				continue
			}
			table, errRead := io.ReadAll(f)
			at := bytes.Index(table, part)
			if at >= 0 {
				_, err = f.WriteAt([]byte("damage"), int64(at))
			}
			if err := errors.Join(err, errRead, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func (c *cluster) waitRepaired(t *testing.T) {
	t.Helper()
	poll.Until(t, "the repair has ended", func() bool {
		metrics := c.metrics(t, 0)
		return metrics["sequitur_disk_repaired_files_total"] > 0 && metrics["sequitur_disk_damaged_files"] == 0
	})
}

// wantColdValues reads all keys at the first node.
func (c *cluster) wantColdValues(t *testing.T, unreadable ...int) {
	t.Helper()
	for k := range coldKeys {
		if slices.Contains(unreadable, k) {
			c.wantUnreadable(t, 0, strings.TrimPrefix(coldPath(k), keysPath))
			continue
		}
		r := c.retry(t, 0, "GET", coldPath(k), "")
		if r.Status != 200 || !strings.Contains(r.Text, coldValue(k)) {
			t.Fatalf("key %d: %d %.200s", k, r.Status, r.Text)
		}
	}
}

func TestDamagedColdValuesWithSiblings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newColdCluster(t, 3)
	c.damageValues(t, 140, 141)
	r := c.retry(t, 0, "GET", coldPath(140), "") // no client requests the other value
	if !strings.Contains(r.Text, coldValue(140)) {
		t.Fatalf("%d %.200s", r.Status, r.Text)
	}
	c.waitRepaired(t)
	poll.Until(t, "the disk has all values", func() bool {
		return saveNode(t, c.Addresses[0], filepath.Join(t.TempDir(), "backup")) == nil
	})
	c.killAndRestart(t, 0)
	c.waitServing(t)
	wantVerified(t, c.Addresses[0])
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	c.wantColdValues(t)
}

func TestDamagedColdValuesAlone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newColdCluster(t, 1)
	c.damageValues(t, 140, 141)
	c.wantColdValues(t, 140, 141)
	c.waitRepaired(t)
	c.Nodes[0].Kill()
	_, stderr := command(t, exitUsage, "recover", "--check", c.DataDir(0))
	wantText(t, stderr, `"140" and "141"`)

	c.killAndRestart(t, 0)
	stdout, _ := command(t, exitFailed, "verify", c.Addresses[0])
	wantText(t, stdout, "cannot read the value of 2 keys")
	path := filepath.Join(t.TempDir(), "backup")
	wantText(t, fmt.Sprint(saveNode(t, c.Addresses[0], path)), "cannot read the value of 2 keys")
	_, stderr = command(t, exitFailed, "backup", c.Addresses[0], path)
	wantText(t, stderr, "no backup was made", "Cannot read the value of key")
	c.wantColdValues(t, 140, 141)
	c.write(t, 0, "DELETE", coldPath(140), "")
	for _, k := range []int{140, 141} {
		c.write(t, 0, "PUT", coldPath(k), `{"value":"`+coldValue(k)+`"}`)
	}
	c.wantColdValues(t)
	wantVerified(t, c.Addresses[0])
}
