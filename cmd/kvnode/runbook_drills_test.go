//go:build linux

package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/relay"
)

func drillNodeDown(t *testing.T, d *drill) {
	d.begin(t, 4, "SHARD_COUNT=2", "SHARD_REPLICAS=2", "REPLACE_AFTER=1s") // a shard keeps its members unless there is a spare
	d.stop(2)
	d.wantNoticed(t, "problem (replacement-blocked)", "SequiturReplacementBlocked")
	d.start(t, 2)
	wantStatus(t, d.Addresses[0], exitOK)
	d.stop(0, 1, 2, 3)

	d.begin(t, 3, "MAX_MEMORY=96MiB")
	d.stop(2)
	for i := range 5000 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, strings.Repeat("k", 1000), i, "?w=1"), `{"value":1,"ttl":1}`)
	}
	d.wantNoticed(t, "problem (tombstones-blocked)", "SequiturNodeDown", "SequiturMemberDown", "SequiturTombstonesBlocked")
	d.run(t, exitFailed, "down ")
	d.restart(t, 2)
	wantStatus(t, d.Addresses[0], exitOK)
	d.stop(2)
	wantStatus(t, d.Addresses[0], exitFailed, "down ")
	d.startSpare(t)
	d.run(t, exitOK)
	d.run(t, exitOK)
	d.Addresses[2] = d.spare
}

func drillMissingReplica(t *testing.T, d *drill) {
	d.begin(t, 2, "SHARD_REPLICAS=3")
	d.wantNoticed(t, "problem (missing-replica)", "SequiturMissingReplica")
	d.run(t, exitFailed, "shard 1 has 2 of 3 replicas")
	d.startSpare(t)
	d.Addresses = append(d.Addresses, d.spare)
	d.command(t, 0, "shard list", exitOK, "3 of 3")
	wantStatus(t, d.Addresses[0], exitOK)
}

// drillRemovalBlocked forces a removal although the shard does not fit into the memory of the only spare.
func drillRemovalBlocked(t *testing.T, d *drill) {
	d.begin(t, 3, "SHARD_REPLICAS=3")
	for i := range 120 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, i, "?w=all"), residentBody(500_000))
	}
	d.Addresses = append(d.Addresses, d.spare)
	d.start(t, 3, "MAX_MEMORY=64MiB")
	d.command(t, 0, "member remove $2 --dry-run", exitFailed, "Not enough memory")
	d.command(t, 0, "member remove $2 --force --timeout 2s", exitFailed, adviceBegun)
	d.wantNoticed(t, "problem (removal-blocked)", "SequiturRemovalBlocked")
	if got := d.metrics(t, 0)["sequitur_members_draining"]; got != 1 {
		t.Errorf("members_draining is %v, want 1", got)
	}
	d.run(t, exitFailed, "draining", d.spare+" has too little memory")
	d.run(t, exitOK)
	d.restartWith(t, 3)
}

func drillNodeNotReady(t *testing.T, d *drill) {
	d.begin(t, 3, "CLUSTER_SECRET="+auth.NewSecret())
	d.restartWith(t, 0, "CLUSTER_SECRET="+auth.NewSecret())
	d.wantNoticed(t, "rejected by", "SequiturNodeNotReady")
	d.run(t, exitOK, "rejected by")
	d.restartWith(t, 0)
}

func drillNoQuorum(t *testing.T, d *drill) {
	d.begin(t, 2)
	d.stop(1)
	poll.Until(t, "the node reports failing commands", func() bool {
		d.request(t, 0, "PUT", keysPath+"k?quorum=true", `{"value":1}`)
		s := scrapeNodes(t, d.Addresses) // at once, because the problem ends soon after the last command
		return s[`sequitur_problems{job="sequitur",instance="`+d.Addresses[0]+`",kind="failing-commands"}`] > 0 &&
			evaluateAlerts(t, []scrape{s}, "SequiturCommandsFailing") == nil
	})
	d.wantNoticed(t, "problem (no-quorum)", "SequiturNoQuorum")
	d.run(t, exitFailed, "unavailable: "+d.Addresses[1])
	d.start(t, 1)
	d.waitReady(t)
	poll.Until(t, "a command succeeds", func() bool {
		return d.request(t, 0, "PUT", keysPath+"k?quorum=true", `{"value":1}`).Status/100 == 2
	})
}

func drillBadLink(t *testing.T, d *drill) {
	var network *relay.Network
	d.cluster, network = newDeafCluster(t)
	wantStatus(t, d.Addresses[1], exitFailed, "problem (one-way-link)")
	wantAlerts(t, d.Addresses, "SequiturBadLink")
	d.run(t, exitFailed, "to "+d.Addresses[0]+" is down")
	network.Unblock()
	d.run(t, exitOK, "OK")
}

func drillSlowDisk(t *testing.T, d *drill) {
	var delay atomic.Int64
	log, err := disk.Open("/data", disk.Options{FS: errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData {
			time.Sleep(time.Duration(delay.Load()))
		}
		return nil
	}))})
	if err != nil {
		t.Fatal(err)
	}
	nodes := inproc.Start(t, faultnet.Loopback(t), 1, func(at inproc.Place) (*httpnode.Node, error) {
		return httpnode.New(httpnode.Config{Machine: core.Config{Address: at.Address, View: at.View, ShardCount: 1}, Listener: at.Port, Log: log})
	})
	d.cluster = newStoppedCluster(t, "", nodes.Addresses)
	delay.Store(int64(300 * time.Millisecond))
	for range 5 {
		d.write(t, 0, "PUT", keysPath+"k", `{"value":1}`)
	}
	d.wantNoticed(t, "problem (slow-disk)", "SequiturSlowDisk")
	d.run(t, exitFailed, "the disk of "+d.Addresses[0]+" is slow: its syncs")
	delay.Store(0)
}

// minFreeFor returns the setting with which the free space is the given share of --min-free.
func (d *drill) minFreeFor(t *testing.T, share float64) string {
	return fmt.Sprintf("MIN_FREE=%.0f", float64(statusOf(t, d.request(t, 0, "GET", "/sequitur/status", "")).Free)/share)
}

func drillLag(t *testing.T, d *drill) {
	d.begin(t, 3)
	d.restartWith(t, 0, d.minFreeFor(t, 0.35))
	d.waitReady(t)
	d.write(t, 1, "PUT", keysPath+"k", `{"value":1}`)
	d.wantNoticed(t, "problem (lag)", "SequiturLag")
	d.run(t, exitFailed, "lag ", "disk full")
	d.restartWith(t, 0)
}

// drillDiskFull deletes keys with the default client while all disks are full.
func drillDiskFull(t *testing.T, d *drill) {
	d.begin(t, 3)
	for i := range 10 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, "cache/", i, "?w=all"), `{"value":1}`)
	}
	minFree := d.minFreeFor(t, 0.7)
	for i := range 3 {
		d.restartWith(t, i, minFree)
	}
	d.waitReady(t)
	d.wantNoticed(t, "disk full: no new values", "SequiturDiskFull")
	if r := d.request(t, 0, "PUT", keysPath+"k", `{"value":1}`); r.Status != 503 || !strings.Contains(r.Text, "delete keys, or enlarge the disk") {
		t.Errorf("a new value: %v", r)
	}
	poll.Until(t, "a command deletes a key", func() bool {
		return d.request(t, 1, "DELETE", keysPath+"cache/0?quorum=true", "", "Idempotency-Key", "once").Status == 200
	})
	d.run(t, exitOK, d.DataDir(0))
	d.run(t, exitOK, "cache/9")
	d.run(t, exitOK)
	for i := range 3 {
		d.until(t, i, "/sequitur/status", func(r api.Response) bool { s := statusOf(t, r); return s.Keys+s.Tombstones == 0 })
	}
	d.restart(t, 0, 1, 2)
}

// fillCache writes 35 MB.
func (d *drill) fillCache(t *testing.T) {
	value := residentBody(350_000)
	for i := range 100 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, "cache/", i), value)
	}
}

func drillMemoryFull(t *testing.T, d *drill) {
	d.begin(t, 1)
	d.fillCache(t)
	d.restartWith(t, 0, "MAX_MEMORY=72MiB")
	d.waitReady(t)
	d.wantNoticed(t, "problem (memory-full)", "SequiturMemoryFull")
	d.run(t, exitFailed, "memory full", "kvnode usage")
	d.run(t, exitOK, "100  cache/")
	d.run(t, exitOK)
	wantStatus(t, d.Addresses[0], exitOK)
	d.restart(t, 0)
}

// drillRecordsFull fills the budget with failed conditions, whose records hold the key's value.
func drillRecordsFull(t *testing.T, d *drill) {
	d.begin(t, 1)
	d.restartWith(t, 0, "MAX_MEMORY=32MiB", "MAX_VALUE_SIZE=64KiB")
	d.waitReady(t)
	d.write(t, 0, "PUT", keysPath+"k", `{"value":"`+strings.Repeat("v", 1000)+`"}`)
	for i := range 4000 {
		d.request(t, 0, "POST", keysPath+"k", `{"add":1}`, "Idempotency-Key", fmt.Sprint(i))
	}
	d.wantNoticed(t, "problem (records-full)", "SequiturRecordsFull")
	d.run(t, exitFailed, "--idempotency-window")
	d.restart(t, 0)
}

func drillRestoreTooLarge(t *testing.T, d *drill) {
	d.begin(t, 1)
	d.fillCache(t)
	path := filepath.Join(d.dir, "backup")
	command(t, exitOK, "backup", "--cluster", d.Addresses[0], path)
	d.Data = t.TempDir()
	command(t, exitOK, "restore", "--data-dir", d.DataDir(0), path)
	d.restartWith(t, 0, "MAX_MEMORY=64MiB")
	d.wantNoticed(t, "problem (restore-too-large)", "SequiturRestoreTooLarge")
	d.run(t, exitFailed, "--max-memory")
	d.restart(t, 0)
}

// drillRestoreIncomplete restores only one part of two, once for each remedy.
func drillRestoreIncomplete(t *testing.T, d *drill) {
	d.begin(t, 3)
	path := filepath.Join(d.dir, "saved.backup")
	command(t, exitOK, "backup", "--cluster", d.Addresses[0], path)
	restoreHalf := func() (id string) {
		d.restoreInto(t, 0, path, "--part=1/2")
		d.restoreInto(t, 1)
		d.restoreInto(t, 2)
		for i := range 3 {
			d.start(t, i)
		}
		d.wantNoticed(t, "problem (restore-incomplete)", "SequiturRestoreIncomplete")
		return strings.TrimPrefix(d.awaitIncompleteRestore(t, "is missing part 2/2"), "ACCEPT_PARTIAL_RESTORE=")
	}
	restoreHalf()
	d.run(t, exitFailed, "is missing part 2/2")
	d.run(t, exitOK)
	d.restart(t, 1)
	wantStatus(t, d.Addresses[0], exitOK)
	d.commands[0] = strings.Replace(d.commands[0], "ID", restoreHalf(), 1)
	d.restart(t, 2)
}

// drillDataSetAside lets a node that was rolled back take a write before it meets its siblings.
func drillDataSetAside(t *testing.T, d *drill) {
	d.begin(t, 3)
	d.write(t, 0, "PUT", keysPath+"old?w=all", `{"value":0}`)
	d.rollBackBehindDeletion(t)
	d.write(t, 0, "PUT", keysPath+"old", `{"value":1}`)
	d.start(t, 1)
	d.start(t, 2)
	d.wantNoticed(t, "problem (data-set-aside)", "SequiturDataSetAside")
	d.run(t, exitOK, `written "old"`)
	d.run(t, exitOK, "1 line imported")
	d.until(t, 0, keysPath+"old", func(r api.Response) bool { return r.Members["value"] == 1.0 })
	d.run(t, exitOK, "set-aside-incarnation-1 discarded")
	terminate(t, d.Nodes[0])
	if logged := d.Nodes[0].Log(); !strings.Contains(logged, `"first-keys":["old"]`) || strings.Contains(logged, "rejoins: try again") {
		t.Errorf("the log must name the key, and must not ask for a retry:\n%s", logged)
	}
	d.start(t, 0)
	d.waitReady(t)
}

// drillDataLost empties both replicas of one shard. The other two shards keep the voters' quorum.
func drillDataLost(t *testing.T, d *drill) {
	d.begin(t, 6, "SHARD_COUNT=3")
	for i := range 30 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, i, "?w=all"), `{"value":1}`)
	}
	command(t, exitOK, "backup", "--cluster", d.Addresses[0], filepath.Join(d.dir, "saved.backup"))
	sibling := d.siblingOfFirst(t)
	d.unmount(t, 0, sibling)
	for _, i := range []int{0, sibling} {
		d.start(t, i)
		d.restartWith(t, i, "ACCEPT_DATA_LOSS="+d.advisedValue(t, i, "ACCEPT_DATA_LOSS"))
	}
	d.wantNoticed(t, "problem (data-lost)", "SequiturDataLost")
	d.run(t, exitOK)
	d.startSpare(t)
	d.client.PollUntil(t, "http://"+d.spare, "/readyz", isOK)
	d.run(t, exitOK)
	d.restart(t, 0)
	d.restartWith(t, sibling)
	d.waitReady(t)
	for i := range 30 {
		d.write(t, 0, "GET", fmt.Sprint(keysPath, i), "")
	}
}

func drillReplicasDiffered(t *testing.T, d *drill) {
	d.begin(t, 3)
	d.loseRecord(t, 1, "lost")
	d.wantNoticed(t, "problem (replicas-differed)", "SequiturReplicasDiffered")
	d.run(t, exitOK, "    lost\n", "all replicas agree")
}

func drillMixedSettings(t *testing.T, d *drill) {
	d.begin(t, 2)
	d.restartWith(t, 1, "REQUIRE_QUORUM=true")
	d.wantNoticed(t, "problem (mixed-settings)", "SequiturMixedSettings")
	d.run(t, exitFailed, "but not on "+d.Addresses[0])
	d.restart(t, 0)
	wantStatus(t, d.Addresses[0], exitOK)
	d.restartWith(t, 0)
	d.restartWith(t, 1, "SHARD_REPLICAS=3", "REPLACE_AFTER=10m")
	d.wantNoticed(t, "--replace-after is set on "+d.Addresses[1], "SequiturMixedSettings")
	d.restart(t, 0)
}

// drillWrongClock restores a write of a node whose clock was an hour ahead.
func drillWrongClock(t *testing.T, d *drill) {
	var content strings.Builder
	w, err := backup.NewWriter(&content, backup.Header{Scope: backup.ScopeCluster})
	if err != nil {
		t.Fatal(err)
	}
	entry := core.BackupEntry{Key: "k", Value: []byte("1"), Time: hlc.At(time.Now().Add(time.Hour).UnixMilli())}
	if err := errors.Join(w.Add(&entry), w.Close()); err != nil {
		t.Fatal(err)
	}
	d.begin(t, 1)
	d.restoreInto(t, 0, file(t, "backup", content.String()))
	d.start(t, 0)
	d.run(t, exitFailed, "problem (clock-lead)", "behind the newest write")
	wantAlerts(t, d.Addresses, "SequiturClockBehindWrites")
	d.run(t, exitOK)
	d.begin(t, 1)
	d.spare = d.Addresses[0]
	d.run(t, exitOK)
	d.write(t, 0, "GET", keysPath+"k", "")
}

func drillPlacementRisk(t *testing.T, d *drill) {
	d.begin(t, 3, "ZONE=north")
	d.restartWith(t, 2, "ZONE=south")
	wantStatus(t, d.Addresses[0], exitOK, "warning: ")
	wantAlerts(t, d.Addresses, "SequiturPlacementRisk")
	d.restartWith(t, 1, "ZONE=North")
	d.wantNoticed(t, "problem (misspelled-location)", "SequiturMisspelledLocation")
	d.run(t, exitFailed, "differ only in case")
	d.restart(t, 1)
	wantStatus(t, d.Addresses[0], exitOK, "west")
	d.run(t, exitOK)
}

func drillCertificateExpiring(t *testing.T, d *drill) {
	certs := filepath.Join(d.dir, "certs")
	command(t, exitOK, "certs", certs, "localhost")
	ca, caErr := tls.LoadX509KeyPair(certs+"/ca.crt", certs+"/ca.key")
	own, err := tls.LoadX509KeyPair(certs+"/tls.crt", certs+"/tls.key")
	if err = errors.Join(caErr, err); err != nil {
		t.Fatal(err)
	}
	own.Leaf.NotBefore, own.Leaf.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 7)
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err = errors.Join(err, os.WriteFile(certs+"/tls.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)); err != nil {
		t.Fatal(err)
	}
	d.begin(t, 1, "TLS_CERT="+certs+"/tls.crt", "TLS_KEY="+certs+"/tls.key", "TLS_OPTIONAL=true")
	d.wantNoticed(t, "problem (certificate-expiry)", "SequiturCertificateExpiring")
	d.run(t, exitOK)
}

func drillBadCredentials(t *testing.T, d *drill) {
	certs := filepath.Join(d.dir, "certs")
	command(t, exitOK, "certs", certs, "localhost")
	command(t, exitOK, "certs", certs+"2", "localhost")
	d.begin(t, 1, "TLS_CERT="+certs+"/tls.crt", "TLS_KEY="+certs+"/tls.key", "TLS_OPTIONAL=true")
	own := readText(t, certs+"/tls.crt")
	if err := os.WriteFile(certs+"/tls.crt", []byte(readText(t, certs+"2/tls.crt")), 0o600); err != nil { // without its key
		t.Fatal(err)
	}
	d.wantNoticed(t, "problem (bad-credentials)", "SequiturBadCredentials")
	d.run(t, exitFailed, "cannot load its certificate")
	if err := os.WriteFile(certs+"/tls.crt", []byte(own), 0o600); err != nil {
		t.Fatal(err)
	}
}

func drillClone(t *testing.T, d *drill) {
	d.begin(t, 3)
	d.runClone(t, 2)
	d.wantNoticed(t, "problem (clone)", "SequiturClone")
	d.run(t, exitFailed, "ran as "+d.Addresses[2])
	d.startSpare(t)
	d.Addresses = append(d.Addresses, d.spare)
}

// drillDirectoryRemoved removes the directory of the only replica, so its memory has the last copy.
func drillDirectoryRemoved(t *testing.T, d *drill) {
	d.begin(t, 1)
	d.write(t, 0, "PUT", keysPath+"k", `{"value":1}`)
	if err := os.RemoveAll(d.DataDir(0)); err != nil {
		t.Fatal(err)
	}
	d.wantNoticed(t, "problem (directory-removed)", "SequiturDirectoryRemoved")
	if r := d.request(t, 0, "PUT", keysPath+"new", `{"value":1}`); r.Status != 503 {
		t.Errorf("a write: %v", r)
	}
	if code, stdout, stderr := execute(t.Context(), nil, "list", "--consistency=available", "--no-session", "--endpoints", d.Addresses[0]); code != exitOK || !strings.Contains(stdout, "k") {
		t.Errorf("kvnode list exits with %d: %s%s", code, stdout, stderr)
	}
	d.run(t, exitFailed, d.DataDir(0))
	d.run(t, exitOK)
	d.restart(t, 0)
	d.run(t, exitOK)
	d.write(t, 0, "GET", keysPath+"k", "")
}
