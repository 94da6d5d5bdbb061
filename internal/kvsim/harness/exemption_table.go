package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Classes of faults.
var (
	processFaults     = kinds{netsim.Crash, netsim.Tear, netsim.Wipe, netsim.Kill, netsim.Stop, netsim.Replace, netsim.Unmount}
	crashFaults       = slices.Concat(processFaults, kinds{netsim.FailDisk})
	destructiveFaults = kinds{netsim.Wipe, netsim.Kill, netsim.Replace, netsim.FalseSync}
	slowdowns         = kinds{netsim.Delay, netsim.Reorder, netsim.Lag, netsim.Slow, netsim.SlowSync}
	clockFaults       = kinds{netsim.Skew, netsim.Jump, netsim.Freeze}

	// disruptions drop or delay messages, or keep a node from working.
	disruptions = slices.Concat(kinds{
		netsim.Partition, netsim.Block, netsim.Bridge, netsim.Isolate, netsim.Loss, netsim.Clog, netsim.Pause, netsim.Crash,
		netsim.Tear, netsim.FailDisk, netsim.Wipe, netsim.Kill, netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory, netsim.Unmount,
	}, slowdowns)
)

// exemptions holds all exemptions of the invariants. It does not change after initialization.
var exemptions []*Exemption

func defineExemption(e Exemption) *Exemption {
	exemptions = append(exemptions, &e)
	return &e
}

// always is the condition of an exemption whose rule has itself established the cause.
func always(*Run) bool { return true }

// Exemptions that follow from the faults and settings of a run. Only DiskHasLied and beyondRepair apply to a whole
// run, and both need the tier Disaster.
var (
	DiskHasLied = defineExemption(Exemption{
		Name: "disk-has-lied", faults: kinds{netsim.FalseSync}, permanent: true,
		description: "After a crash has lost records that a disk reported as durable, the history and the rules that rely on disks are not checked.",
	})
	LostForGood = defineExemption(Exemption{
		Name: "lost-for-good", faults: destructiveFaults, permanent: true,
		description: "A write or an import may be lost once no remaining member has it on disk, if no more copies were requested " +
			"than disks were lost. A register with such a write is not checked.",
	})
	RemovedWithoutHandover = defineExemption(Exemption{
		Name: "deleted-without-handover", faults: slices.Concat(disruptions, kinds{netsim.Stop, netsim.Replace}),
		condition: "a false sync", holds: func(r *Run) bool { return r.Impact.DiskLied },
		description: "If an operator or an eviction removes a member that cannot hand over its writes, those that only it had are lost.",
	})
	configRolledBack = defineExemption(Exemption{
		Name: "decision-is-taken-back", faults: crashFaults, permanent: true,
		description: "The only voter may lose a configuration in a crash if it has neither synced nor revealed it.",
	})
	beyondRepair = defineExemption(Exemption{
		Name: "beyond-repair", faults: destructiveFaults, permanent: true,
		condition: "the removal of a part of a snapshot", holds: func(r *Run) bool { return r.Cluster.hasParts() },
		description: "After losses that the guarantees do not cover, the cluster may report that it cannot continue. " +
			"The final checks then apply to the cluster that is recovered from its disks.",
	})
	BackupRevives = defineExemption(Exemption{
		Name: "backup-revives", condition: "an import from a backup",
		holds:       func(r *Run) bool { return r.Backups != nil },
		description: "An import may restore a deleted key whose tombstone has been collected.",
	})
	ClockShiftsExpiry = defineExemption(Exemption{
		Name: "clock-shifts-expiry", faults: clockFaults,
		description: "A plain write may expire early or late if its node has a wrong clock, and hears from no member.",
	})
	StopDisturbed = defineExemption(Exemption{
		Name: "stop-is-disturbed", faults: disruptions, grace: second,
		description: "During a rolling restart, a request or a handover that overlaps another fault may fail.",
	})
	NoReadableCopy = defineExemption(Exemption{
		Name: "no-readable-copy", faults: readFaultKinds, permanent: true,
		description: "During a rolling restart, a read may fail while no ready replica can read its value. If a replica is missing " +
			"that write, a handover, a command, a request that waits for its dependencies, or a read that needs a later " +
			"write to replace an unreadable value may fail too.",
	})
	NeedsStoppedNode = defineExemption(Exemption{
		Name: "needs-a-stopped-node", condition: "a rolling restart", holds: always,
		description: "A listing, or a write with a condition, a time to live or w=, may be rejected or time out. Sweeps count such failures.",
	})
	RestartedSinceNotice = defineExemption(Exemption{
		Name: "heard-before-restart", faults: crashFaults, grace: milli,
		description: "A member forgets a shutdown notice when it restarts.",
	})
	LowLimits = defineExemption(Exemption{
		Name: "low-limits", condition: "the modifier limits, or a low limit on waiting requests",
		holds: func(r *Run) bool { return r.Cluster.VariesSettings || r.machineConfig().MaxWaiting != 0 },
		description: "With lowered limits, a request may be rejected as overloaded, a write that waits for other nodes may time out, " +
			"and a new voter may be late.",
	})
	SlowDisk = defineExemption(Exemption{
		Name: "slow-disk", faults: kinds{netsim.SlowSync}, grace: milli,
		condition: "disks that may take more than 100 ms to sync", holds: func(r *Run) bool { return r.Disk.Sync.Max > 100*milli },
		description: "A page, a conditional write or a forwarded request may time out if the syncs that it waits for take longer than its timeout.",
	})
)
