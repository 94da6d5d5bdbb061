package core

import "github.com/sequitur-kv/sequitur/core/view"

// The configuration determines whether the members have all parts of a backup, and when they may import them (§27).
// reportRestore tells it of this node's part, and this file acts on the result.

// isTrackedBy reports whether this node has imports that it must report to the configuration c.
func (i *backupImporter) isTrackedBy(c *view.Configuration) bool {
	return i.inProgress && i.part.Count > 0 && c.TracksRestores()
}

// updateRestoreWait derives from a new configuration whether the imports and the requests for keys must wait.
func (i *backupImporter) updateRestoreWait() {
	c := i.configuration
	isTracked, stage := i.isTrackedBy(c), c.PartStage(i.identity.Life)
	i.held = isTracked && stage < view.PartImporting
	i.awaited = c.Members[i.self].Restoring || isTracked && stage < view.PartImported
	switch i.needsAllReplicas = c.AwaitsRestore(); {
	case !c.AwaitsRestore():
		i.restoreWait = ""
	case len(c.IncompleteRestores()) > 0:
		i.restoreWait = "The cluster serves no keys, because its restore is incomplete; kvnode status names the missing parts"
	case c.RestoringMember() != "":
		i.restoreWait = "The cluster serves no keys until " + c.RestoringMember() + " has restored its backup"
	default:
		i.restoreWait = "The cluster serves no keys until all parts of its backup are imported"
	}
}
