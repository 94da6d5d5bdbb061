//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// disasterEntry is the entry of the runbook that the tests in recover_test.go follow.
const disasterEntry = "lost-majority"

// drills has a function for each other entry, which causes its failure, and repairs it with the entry's commands.
var drills = map[string]func(*testing.T, *drill){
	"node-down": drillNodeDown, "node-not-ready": drillNodeNotReady, "no-quorum": drillNoQuorum, "bad-link": drillBadLink,
	"slow-disk": drillSlowDisk, "lag": drillLag, "disk-full": drillDiskFull, "memory-full": drillMemoryFull,
	"restore-too-large": drillRestoreTooLarge, "data-set-aside": drillDataSetAside, "mixed-settings": drillMixedSettings,
	"placement-risk": drillPlacementRisk, "certificate-expiring": drillCertificateExpiring,
	"missing-replica": drillMissingReplica, "restore-incomplete": drillRestoreIncomplete, "wrong-clock": drillWrongClock,
	"bad-credentials": drillBadCredentials, "clone": drillClone, "directory-removed": drillDirectoryRemoved, "data-lost": drillDataLost,
	"replicas-differed": drillReplicasDiffered,
}

// TestRunbook runs all drills. Each must use all commands of its entry, and end with a healthy cluster.
func TestRunbook(t *testing.T) {
	skipWithoutPromtool(t)
	for anchor, run := range drills {
		t.Run(anchor, func(t *testing.T) {
			t.Parallel()
			d := &drill{commands: runbookCommands(t, anchor), dir: t.TempDir()}
			if run(t, d); len(d.commands) > 0 {
				t.Errorf("these commands were not run: %q", d.commands)
			}
			wantStatus(t, d.addresses[0], exitOK)
			wantAlerts(t, d.addresses)
		})
	}
}

func runbookCommands(t *testing.T, anchor string) (commands []string) {
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(runbookEntries(t)[anchor], -1) {
		commands = append(commands, strings.Split(block[1], "\n")...)
	}
	return commands
}

// drill is a test that runs the commands of one entry.
type drill struct {
	*cluster
	commands []string // those that have not been run
	dir      string   // the working directory
	spare    string   // an unused address
}

// begin starts a healthy cluster of one shard.
func (d *drill) begin(t *testing.T, nodes int, variables ...string) {
	d.cluster, d.spare = newClusterIn(t, t.TempDir(), nodes, variables...), loopbackAddresses(t, 1)[0]
	d.waitReady(t)
}

// next returns the next command, with the drill's addresses and directories.
func (d *drill) next(t *testing.T) string {
	t.Helper()
	if len(d.commands) == 0 {
		t.Fatal("the entry has no further command")
	}
	names := []string{"/srv/node1", d.dataDir(0), "/srv/new", d.dir + "/new", "/etc/sequitur", d.dir, "spare:8085", d.spare}
	for i, address := range d.addresses {
		names = append(names, fmt.Sprintf("node%d:8085", i+1), address)
	}
	line := strings.NewReplacer(names...).Replace(d.commands[0])
	if d.commands = d.commands[1:]; strings.Contains(line, "node3:") || strings.Contains(line, "node2:") {
		t.Fatalf("the drill has no node for %q", line)
	}
	return line
}

// run runs the next command in a shell, and checks its exit code and its output. It repeats kvnode status until both are
// right, because a busy test machine causes brief problems of its own.
func (d *drill) run(t *testing.T, code int, want ...string) {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	line := d.next(t)
	for begin := time.Now(); ; pause(200 * time.Millisecond) {
		shell := exec.CommandContext(t.Context(), "sh", "-c", line)
		shell.Dir, shell.Env = d.dir, []string{"HOME=" + d.dir, "PATH=" + filepath.Dir(path) + ":" + os.Getenv("PATH")}
		output, err := shell.CombinedOutput()
		if shell.ProcessState.ExitCode() == code && containsAll(string(output), want) {
			return
		}
		if !strings.HasPrefix(line, "kvnode status ") || time.Since(begin) > time.Minute {
			t.Fatalf("%s: %v, want exit code %d and %q\n%s", line, err, code, want, output)
		}
	}
}

// restart stops the nodes in turn, and starts each with the next command and its usual settings.
func (d *drill) restart(t *testing.T, nodes ...int) {
	t.Helper()
	d.launch = withArgs(strings.Fields(d.next(t))[1:])
	for _, i := range nodes {
		d.restartWith(t, i)
	}
	d.launch = nil
}

func (d *drill) restartWith(t *testing.T, i int, variables ...string) {
	d.stop(i)
	d.start(t, i, variables...)
	d.until(t, time.Minute, i, "/healthz", func(r api.Response) bool { return r.Status == 200 })
}

// wantNoticed waits until kvnode status fails with the text, and the alerts fire.
func (d *drill) wantNoticed(t *testing.T, text string, alerts ...string) {
	t.Helper()
	wantStatus(t, d.addresses[0], exitFailed, text)
	if hasPromtool() {
		wantAlerts(t, d.addresses, alerts...)
	}
}

// TestLastCopiesAreSaved runs the drills that save the last copy of a write, even without promtool.
func TestLastCopiesAreSaved(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, anchor := range []string{"data-set-aside", "directory-removed"} {
		t.Run(anchor, func(t *testing.T) {
			t.Parallel()
			drills[anchor](t, &drill{commands: runbookCommands(t, anchor), dir: t.TempDir()})
		})
	}
}
