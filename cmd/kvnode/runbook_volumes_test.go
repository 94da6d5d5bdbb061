//go:build linux

package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// unmount stops the nodes and moves their data directories away.
func (c *cluster) unmount(t *testing.T, nodes ...int) {
	t.Helper()
	for _, dir := range c.stop(nodes...) {
		if err := os.Rename(dir, dir+".volume"); err != nil {
			t.Fatal(err)
		}
	}
}

// remount stops the nodes and puts back the directories that unmount has moved.
func (c *cluster) remount(t *testing.T, nodes ...int) {
	t.Helper()
	for _, dir := range c.stop(nodes...) {
		if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".volume", dir)); err != nil {
			t.Fatal(err)
		}
	}
}

// advisedValue waits until a node reports a problem whose remedy is a variable, and returns the first value for it.
func (c *cluster) advisedValue(t *testing.T, i int, variable string) string {
	t.Helper()
	advice := regexp.MustCompile(variable + "=([0-9a-f,]+)")
	var match []string
	c.until(t, i, "/sequitur/status", func(r api.Response) bool {
		match = advice.FindStringSubmatch(fmt.Sprint(r.Members["problems"]))
		return match != nil
	})
	return match[1]
}

// siblingOfFirst returns another node of the first node's shard.
func (c *cluster) siblingOfFirst(t *testing.T) int {
	shardOf := func(i int) any { return c.request(t, i, "GET", shardsPath+"node-shard-id", "").Members["shard-id"] }
	sibling := 1
	for shardOf(sibling) != shardOf(0) {
		sibling++
	}
	return sibling
}

// drillVolumeMissing starts both replicas of a shard without their volumes. The first time, the volumes return.
func drillVolumeMissing(t *testing.T, d *drill) {
	d.begin(t, 6, "SHARD_COUNT=3")
	for i := range 30 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, i, "?quorum=true"), `{"value":1}`)
	}
	sibling := d.siblingOfFirst(t)
	other := sibling%5 + 1
	startEmpty := func() {
		d.unmount(t, 0, sibling)
		d.start(t, 0)
		d.start(t, sibling)
		wantStatus(t, d.Addresses[other], exitFailed, "problem (volume-missing)", "ACCEPT_DATA_LOSS=")
		d.wantNoticed(t, "ACCEPT_DATA_LOSS=", "SequiturVolumeMissing")
	}
	startEmpty()
	var missing int
	for i := range 30 {
		key := fmt.Sprint(keysPath, i)
		if r := d.request(t, other, "GET", key, ""); isOK(r) {
			d.until(t, 0, key, isOK) // the node reports its problem before it joins as a proxy
			continue
		}
		missing++
		for _, node := range []int{0, other} {
			get := d.request(t, node, "GET", key, "")
			put := d.request(t, node, "PUT", key, `{"value":2}`)
			if get.Status != http.StatusServiceUnavailable || put.Status != http.StatusServiceUnavailable {
				t.Fatalf("without the volumes, a GET got %d and a PUT got %d, want 503", get.Status, put.Status)
			}
		}
	}
	if missing == 0 || missing == 30 {
		t.Fatalf("%d of 30 keys are missing, want those of one shard", missing)
	}
	wantText(t, fmt.Sprint(saveNode(t, d.Addresses[0], filepath.Join(d.dir, "node.backup"))), "kvnode status shows")
	command(t, exitFailed, "backup", d.Addresses[other], filepath.Join(d.dir, "all.backup"))
	d.remount(t, 0, sibling)
	d.restart(t, 0)
	d.start(t, sibling)
	d.waitReady(t)
	for i := range 30 {
		d.until(t, other, fmt.Sprint(keysPath, i, "?quorum=true"), isOK)
	}

	startEmpty()
	ids := d.advisedValue(t, 0, "ACCEPT_DATA_LOSS") + "," + d.advisedValue(t, sibling, "ACCEPT_DATA_LOSS")
	d.commands[0] = strings.Replace(d.commands[0], "IDS", ids, 1)
	d.restart(t, 0)
	d.restartWith(t, sibling, "ACCEPT_DATA_LOSS="+ids)
	d.waitReady(t)
	d.restartWith(t, 0) // ends the problem data-lost
	d.restartWith(t, sibling)
}

// drillVolumeOutdated rolls a single node back, and reads with a later token.
func drillVolumeOutdated(t *testing.T, d *drill) {
	d.begin(t, 1)
	d.write(t, 0, "PUT", keysPath+"kept", `{"value":1}`)
	d.unmount(t, 0)
	if err := os.CopyFS(d.DataDir(0), os.DirFS(d.DataDir(0)+".volume")); err != nil {
		t.Fatal(err)
	}
	d.start(t, 0)
	d.waitReady(t)
	token := fmt.Sprint(d.write(t, 0, "PUT", keysPath+"lost", `{"value":1}`).Members["causal-metadata"])
	d.remount(t, 0)
	d.start(t, 0)
	d.waitReady(t)
	if r := d.request(t, 0, "GET", keysPath+"kept", "", "X-Causal-Metadata", token); r.Status != http.StatusServiceUnavailable {
		t.Fatalf("a read that depends on the lost write got %d, want 503", r.Status)
	}
	terminate(t, d.Nodes[0])
	d.start(t, 0)
	d.wantNoticed(t, "problem (volume-outdated)", "SequiturVolumeOutdated")
	d.stop(0)
	d.run(t, exitOK, "with 1 key")
	d.restart(t, 0)
	d.until(t, 0, keysPath+"kept", isOK)
	d.until(t, 0, "/sequitur/nodes", func(r api.Response) bool { return fmt.Sprint(r.Members["restored"]) == "true" })
}

// drillSecondCluster lets a node without its volume take a write before its sibling finds it.
func drillSecondCluster(t *testing.T, d *drill) {
	d.begin(t, 2)
	d.write(t, 0, "PUT", keysPath+"old?quorum=true", `{"value":1}`)
	sendSignal(t, d.Nodes[1], syscall.SIGSTOP)
	d.unmount(t, 0)
	d.start(t, 0, "VIEW="+d.Addresses[0])
	d.waitReady(t, 0)
	d.write(t, 0, "PUT", keysPath+"new", `{"value":1}`)
	sendSignal(t, d.Nodes[1], syscall.SIGCONT)
	d.wantNoticed(t, "problem (second-cluster)", "SequiturSecondCluster")
	if id := d.request(t, 0, "GET", "/sequitur/nodes", "").Members["cluster"]; id != "" {
		t.Errorf("the node offers clients the cluster %v", id)
	}
	id := d.advisedValue(t, 0, "EXPECT_CLUSTER")
	d.stop(0)
	d.run(t, exitOK, "stray.backup: 1 value of cluster")
	d.commands[0] = strings.Replace(d.commands[0], "ID", id, 1)
	d.remount(t, 0)
	d.restart(t, 0)
	d.until(t, 0, keysPath+"old?quorum=true", isOK)
}
