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

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// disasterEntry is the entry of the runbook that the tests in recover_test.go follow.
const disasterEntry = "lost-majority"

// drills has a function for each other entry, which causes its failure, and repairs it with the entry's commands.
var drills = map[string]func(*testing.T, *drill){
	"node-down": drillNodeDown, "node-not-ready": drillNodeNotReady, "no-quorum": drillNoQuorum, "bad-link": drillBadLink,
	"slow-disk": drillSlowDisk, "lag": drillLag, "disk-full": drillDiskFull, "disk-damaged": drillDiskDamaged, "memory-full": drillMemoryFull,
	"restore-too-large": drillRestoreTooLarge, "data-set-aside": drillDataSetAside, "mixed-settings": drillMixedSettings,
	"placement-risk": drillPlacementRisk, "certificate-expiring": drillCertificateExpiring,
	"missing-replica": drillMissingReplica, "restore-incomplete": drillRestoreIncomplete, "wrong-clock": drillWrongClock,
	"bad-credentials": drillBadCredentials, "clone": drillClone, "directory-removed": drillDirectoryRemoved, "data-lost": drillDataLost,
	"replicas-differed": drillReplicasDiffered, "unreadable-keys": drillUnreadableKeys,
	"volume-missing": drillVolumeMissing, "volume-outdated": drillVolumeOutdated, "second-cluster": drillSecondCluster,
	"records-full": drillRecordsFull, "removal-blocked": drillRemovalBlocked, "backup-overdue": drillBackupOverdue,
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
			wantStatus(t, d.Addresses[0], exitOK)
			wantAlerts(t, d.Addresses)
		})
	}
}

// runbookStep matches a block of commands, or the flags in an instruction to restart a node.
var runbookStep = regexp.MustCompile("(?s)```sh\n(.*?)\n```|usual\\s+settings\\s+and\\s+`(--[^`]+)`")

// runbookCommands returns the steps of an entry in order. A restart has the form "kvnode FLAGS".
func runbookCommands(t *testing.T, anchor string) (commands []string) {
	for _, step := range runbookStep.FindAllStringSubmatch(runbookEntries(t)[anchor], -1) {
		if step[2] != "" {
			commands = append(commands, "kvnode "+step[2])
		} else {
			commands = append(commands, strings.Split(step[1], "\n")...)
		}
	}
	return commands
}

// TestRunbookCanBePasted checks that no command starts a separate cluster, or needs plain HTTP at a secured node.
func TestRunbookCanBePasted(t *testing.T) {
	for _, step := range runbookStep.FindAllStringSubmatch(readText(t, runbookFile), -1) {
		for line := range strings.SplitSeq(step[1], "\n") {
			if strings.HasPrefix(line, "kvnode --") && !strings.Contains(line, " --view ") {
				t.Errorf("%q starts a cluster of one node", line)
			}
			isHealthCheck := strings.HasSuffix(line, "/healthz") || strings.HasSuffix(line, "/readyz")
			if strings.Contains(line, "http://") && !isHealthCheck {
				t.Errorf("%q fails in a secured cluster", line)
			}
		}
	}
}

// TestRunbookIndex checks that the index links each kind of problem to an entry that names it.
func TestRunbookIndex(t *testing.T) {
	index, _, _ := strings.Cut(readText(t, runbookFile), "\n## ")
	entries := runbookEntries(t)
	for _, kind := range declaredProblemKinds(t) {
		name := "`" + kind + "`"
		link := regexp.MustCompile(name + `[^\]]*\]\(#([a-z-]+)\)`).FindStringSubmatch(index)
		if link == nil || !strings.Contains(entries[link[1]], name) {
			t.Errorf("the index does not link the problem %s to its entry", kind)
		}
	}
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
}

// next returns the next command, with the drill's addresses and directories.
func (d *drill) next(t *testing.T) string {
	t.Helper()
	if len(d.commands) == 0 {
		t.Fatal("the entry has no further command")
	}
	names := []string{"/srv/node1", d.DataDir(0), "/srv/new", d.dir + "/new", "/etc/sequitur", d.dir, "spare:8085", d.spare}
	names = append(names, "/srv/spare", d.dir+"/spare", "/var/lib/sequitur-backup", d.dir)
	for i, address := range d.Addresses {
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
	line := d.next(t)
	poll.UntilNil(t, line, func() error {
		shell := exec.CommandContext(t.Context(), "sh", "-c", line)
		shell.Dir, shell.Env = d.dir, []string{"HOME=" + d.dir, "PATH=" + filepath.Dir(kvnodePath(t)) + ":" + os.Getenv("PATH")}
		output, _ := shell.CombinedOutput() // ProcessState has the result
		if shell.ProcessState.ExitCode() == code && containsAll(string(output), want) {
			return nil
		}
		err := fmt.Errorf("%v, want exit code %d and %q\n%s", shell.ProcessState, code, want, output)
		if !strings.HasPrefix(line, "kvnode status ") {
			t.Fatalf("%s: %v", line, err)
		}
		return err
	})
}

// startSpare starts a node at the spare address with the next command.
func (d *drill) startSpare(t *testing.T) {
	t.Helper()
	startBy(t, withArgs(strings.Fields(d.next(t))[1:]))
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
	d.until(t, i, "/healthz", isOK)
}

// wantNoticed waits until kvnode status fails with the text, and the alerts fire.
func (d *drill) wantNoticed(t *testing.T, text string, alerts ...string) {
	t.Helper()
	wantStatus(t, d.Addresses[0], exitFailed, text)
	if hasPromtool() {
		wantAlerts(t, d.Addresses, alerts...)
	}
}

// TestLastCopiesAreSaved runs the drills that save the last copy of a write, even without promtool.
func TestLastCopiesAreSaved(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, anchor := range []string{"data-set-aside", "directory-removed", "volume-missing", "volume-outdated", "second-cluster"} {
		t.Run(anchor, func(t *testing.T) {
			t.Parallel()
			drills[anchor](t, &drill{commands: runbookCommands(t, anchor), dir: t.TempDir()})
		})
	}
}
