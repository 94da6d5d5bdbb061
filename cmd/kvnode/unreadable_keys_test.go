//go:build linux

package main

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// loseValue gives a stopped node the record that a repair leaves if it cannot read the value of key.
func (c *cluster) loseValue(t *testing.T, i int, key string) {
	t.Helper()
	log, err := disk.Open(c.DataDir(i), disk.Options{})
	if err != nil {
		t.Fatal(err)
	}
	records, _, err := log.Restore()
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	record := records[slices.IndexFunc(records, func(r core.Record) bool { return slices.Equal(r.Key, core.VersionRecordKey(key)) })]
	record.Value = record.AppendCold(nil)
	c.append(t, i, record.AsLost())
}

// wantUnreadable waits until node i reports that it cannot read key. Until then, it may only be unavailable.
func (c *cluster) wantUnreadable(t *testing.T, i int, key string) {
	t.Helper()
	c.until(t, i, keysPath+key, func(r api.Response) bool {
		if r.Status != 503 {
			t.Fatalf("GET %q = %d %.200s, want 503", key, r.Status, r.Text)
		}
		return strings.Contains(r.Text, `Cannot read the value of key \"`+key+`\"`)
	})
}

// drillUnreadableKeys loses one value at one replica, and another at both.
func drillUnreadableKeys(t *testing.T, d *drill) {
	d.begin(t, 2)
	value := strings.Repeat("x", 100)
	for _, key := range []string{"KEY", "saved"} {
		d.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":"`+value+`"}`)
	}
	d.stop(0, 1)
	d.loseValue(t, 0, "saved")
	for i := range 2 {
		d.loseValue(t, i, "KEY")
		d.start(t, i)
	}
	d.waitReady(t)
	d.wantNoticed(t, "problem (unreadable-keys)", "SequiturUnreadableKeys")
	d.until(t, 0, keysPath+"saved", func(r api.Response) bool { return r.Members["value"] == value })
	d.wantUnreadable(t, 0, "KEY")
	d.run(t, exitOK)
}

// TestUnreadableKeys runs the drill even without promtool.
func TestUnreadableKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := &drill{commands: runbookCommands(t, "unreadable-keys"), dir: t.TempDir()}
	drillUnreadableKeys(t, d)
	wantStatus(t, d.Addresses[0], exitOK)
}

// TestLostValueBesideTheRelease checks that an earlier release passes on the error, and supplies the value.
func TestLostValueBesideTheRelease(t *testing.T) {
	m := newOldCluster(t, 4)
	key := "k"
	for shard.InitialLayout(2).Owner(shard.SlotOf(key)) != 1 {
		key += "k"
	}
	value := strings.Repeat("x", 100)
	m.cluster.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":"`+value+`"}`)
	m.cluster.stop(0, 1)
	m.loseValue(t, 0, key)
	m.run(t, 0, false)
	m.until(t, 2, keysPath+key, func(r api.Response) bool {
		return r.Status == 503 && strings.Contains(r.Text, `Cannot read the value of key \"`+key)
	})
	m.run(t, 1, true)
	m.until(t, 0, keysPath+key, func(r api.Response) bool { return r.Members["value"] == value })
}
