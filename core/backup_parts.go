package core

import (
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// The configuration determines whether the members have all parts of a backup, and when they may import them (§27).
// This file reports the node's part to it, and acts on the result.

// EndOfPartImportRecords is like EndOfSnapshotImportRecords, and identifies the imports as a part of a backup. A cluster
// that the node bootstraps imports and serves nothing until its members have all parts. Releases before 0.6.0 reject
// these records.
func EndOfPartImportRecords(n uint64, part view.BackupPart) []Record {
	records := endOfBackupRecords(n, namesSchema)
	records[1].Value = view.AppendBackupPart(codec.AppendBool(records[1].Value, true), part)
	return records
}

// isTrackedBy reports whether this node has imports that it must report to the configuration c.
func (i *backupImporter) isTrackedBy(c *view.Configuration) bool {
	return i.inProgress && i.part.Count > 0 && c.TracksRestores()
}

// reportRestore proposes the entries that the configuration needs from this node for a restore to advance.
func (l *configLog) reportRestore() {
	c, i, life := l.configuration, l.imports, l.identity.Life
	isDone := i.awaited && i.areAllImportsDone()
	switch {
	case i.isTrackedBy(c) && (isDone || c.PartStage(life) == view.PartUnknown):
		l.proposeAnywhere(view.PartReport{Life: life, Part: i.part, Imported: isDone})
	case isDone, i.awaited && !i.inProgress && c.HasWholeBackups(): // or it has lost its disk, but the cluster does not need it
		l.proposeAnywhere(view.Restored{Life: life})
	}
	for _, id := range l.config.AcceptedRestores {
		if c.CanAcceptRestore(id) {
			l.proposeAnywhere(view.AcceptRestore{Backup: id})
		}
	}
}

// updateRestoreWait derives from a new configuration whether the imports and the requests for keys must wait.
func (m *Machine) updateRestoreWait() {
	c, i := m.configuration, &m.imports
	isTracked, stage := i.isTrackedBy(c), c.PartStage(m.identity.Life)
	i.held = isTracked && stage < view.PartImporting
	i.awaited = c.Members[m.self].Restoring || isTracked && stage < view.PartImported
	switch i.needsAllReplicas = c.AwaitsRestore(); {
	case !c.AwaitsRestore():
		m.restoreWait = ""
	case len(c.IncompleteRestores()) > 0:
		m.restoreWait = "The cluster serves no keys, because its restore is incomplete; kvnode status names the missing parts"
	case c.RestoringMember() != "":
		m.restoreWait = "The cluster serves no keys until " + c.RestoringMember() + " has restored its backup"
	default:
		m.restoreWait = "The cluster serves no keys until all parts of its backup are imported"
	}
}

// findIncompleteRestores adds ProblemRestoreIncomplete if the configuration has it.
func (t *problemTracker) findIncompleteRestores() {
	c := t.configuration
	ids := c.IncompleteRestores()
	if len(ids) == 0 {
		return
	}
	format, patience := restoreIntoRunningCluster, time.Duration(0)
	if c.AwaitsRestore() {
		format, patience = restoreIntoNewCluster, t.config.SuspectAfter // the initial members report one after another
	}
	if c.HasLostImports() {
		format = restoreWithLostImports
	}
	t.add(problemSubject{what: "the restore"}, ProblemRestoreIncomplete, patience, func() string {
		return fmt.Sprintf(format, c.DescribeIncompleteRestores(), strings.Join(ids, ","))
	})
}

const (
	restoreIntoNewCluster = "the cluster serves no keys, because its restore is incomplete: %s. For one node at a time that has a wrong part " +
		"or none: stop it, empty its data directory, run kvnode restore there with a missing part, and start it again. " +
		"To serve the data as it is, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
	restoreWithLostImports = "the cluster serves no keys, because its restore is incomplete: %s. Stop all nodes, empty their data " +
		"directories, and restore again. To serve the data as it is, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
	restoreIntoRunningCluster = "a restore is incomplete: %s. Run kvnode restore for each missing part, and let a new node join from that " +
		"directory. To do without them, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
)
