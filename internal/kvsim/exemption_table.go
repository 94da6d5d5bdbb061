package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Kinds of faults, by what they do to a store.
var (
	ofLinks = kinds{
		netsim.Partition, netsim.Block, netsim.Bridge, netsim.Isolate, netsim.Loss, netsim.Clog, netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Echo,
	}
	ofProcesses = kinds{netsim.Crash, netsim.Tear, netsim.Wipe, netsim.Kill, netsim.Stop, netsim.Replace}
	slowing     = kinds{netsim.Delay, netsim.Reorder, netsim.Slow, netsim.SlowSync}
	ofClocks    = kinds{netsim.Skew, netsim.Jump, netsim.Freeze}
	ofRoom      = kinds{netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory}
	destroying  = kinds{netsim.Wipe, netsim.Kill, netsim.Replace, netsim.FalseSync}
	// accidents lose or hold back messages, or keep a node from its work.
	accidents = slices.Concat(kinds{
		netsim.Partition, netsim.Block, netsim.Bridge, netsim.Isolate, netsim.Loss, netsim.Clog,
		netsim.Pause, netsim.Crash, netsim.Tear, netsim.FailDisk, netsim.Wipe, netsim.Kill,
	}, slowing, ofRoom)
	mishaps = slices.Concat(accidents, kinds{netsim.Stop, netsim.Replace})
)

// Grounds beside faults.
var (
	forming = ground{"the forming of the store", func(r *run, since netsim.Time) bool {
		return !r.oracle.witnessed || r.impact.formed >= since
	}}
	changing = ground{"a change of members or owners that makes progress", func(r *run, since netsim.Time) bool { return r.impact.changed >= since }}
	slowDisk = ground{"a recent sync of more than 100 ms, on disks that are slow throughout", func(r *run, since netsim.Time) bool {
		return r.disk.Sync.Max > slowSync && r.impact.slowSync >= max(1, since)
	}}
	lowLimit = ground{"a low limit of waiting requests", func(r *run, _ netsim.Time) bool {
		return r.scenario.VariesSettings || r.machineConfig().MaxWaiting != 0
	}}
	fewOperators = ground{"a low limit of administrative requests", func(r *run, _ netsim.Time) bool {
		return r.scenario.VariesSettings || r.machineConfig().Limits.AdminRequests != 0
	}}
	fullQueue = ground{"a node that had no room for one more waiting write", func(r *run, since netsim.Time) bool {
		return r.impact.crowded >= max(1, since)
	}}
	shortLease = ground{"a lease of the addition limits that slight slowness outlasts", (*run).outlastsLease}
	withdrawal = ground{"an invitation that an operator has deleted", func(r *run, _ netsim.Time) bool { return runState[deleted](r).invited != 0 }}
	longLease  = ground{"a new leaseholder, and leases that last about as long as a write waits", func(r *run, since netsim.Time) bool {
		return r.impact.sought >= max(1, since) && slices.ContainsFunc(r.servers, func(s *server) bool {
			return s != nil && 2*r.scenario.Core.RetryInterval > s.settings.ForwardTimeout
		})
	}}
	electing = ground{"an election after a fault or a change of members", func(r *run, since netsim.Time) bool {
		leads := func(s *server) bool { return s != nil && r.world.Up(s.id()) && s.isLeader() }
		return (r.impact.elected >= max(1, since) || !slices.ContainsFunc(r.servers, leads)) &&
			r.excused(leaderIsLost, since-mostElections*netsim.Time(r.scenario.Core.SuspectAfter))
	}}
	throttled = ground{"a log of the addition limits on disks that take more than 100 ms", func(r *run, since netsim.Time) bool {
		return r.scenario.VariesSettings && slowDisk.holds(r, since)
	}}
	backlog = ground{"a log of the addition limits with many entries that wait for their commit", func(r *run, since netsim.Time) bool {
		return r.scenario.VariesSettings && r.impact.backlog >= max(1, since)
	}}
	importing = ground{"a write that comes from a backup, or that a leaseholder makes anew", func(r *run, _ netsim.Time) bool { return int(r.backups.first) < len(r.plan) }}
	shortWait = ground{"a change of members, and requests that wait no longer than a question for holdings", func(r *run, since netsim.Time) bool {
		return r.scenario.Core.DependencyWait <= r.scenario.Core.RetryInterval && r.impact.changed >= since
	}}
	lateWatch   = ground{"a subscriber that has only just asked", func(r *run, _ netsim.Time) bool { return r.lateSubscribers() > 0 }}
	fewCounters = ground{"a node that tells few forwards apart, and has met an older one", func(r *run, since netsim.Time) bool {
		return r.scenario.VariesSettings && r.impact.tooOld >= max(1, since)
	}}
	outside     = ground{"an operator's deletion of that node, or a node that has not joined yet", func(*run, netsim.Time) bool { return true }} // see isOutside
	oldHoldings = ground{"holdings of that member from before the return, which arrived after it", func(*run, netsim.Time) bool { return true }} // see noteOldHoldings
	impatience  = ground{"the short time-outs of the addition limits", func(r *run, _ netsim.Time) bool { return r.scenario.VariesSettings }}
	liar        = ground{"a disk that has lied", func(r *run, _ netsim.Time) bool { return r.impact.diskLied }}
	crippling   = ground{"what is lost beyond repair", func(r *run, _ netsim.Time) bool { return r.hasLostQuorumOrShard() || r.cannotBootstrap() }}
)

// deletesNothing tells whether a write is a deletion that no client has asked for, of a key that never had a value.
func (r *run) deletesNothing(w *writeRecord) bool {
	return r.isImport(w.operation) && !slices.ContainsFunc(r.oracle.byKey[r.keyIndex(w.key)], func(dot causal.Dot) bool {
		other := r.oracle.lookupWrite(dot)
		return other != nil && other.made <= w.made && r.plan[other.operation].Value != ""
	}) && r.excused(noChange, 0)
}

// lateSubscribers counts the operations that have begun to wait for a change so lately that an owner may still hold their question.
func (r *run) lateSubscribers() (count int) {
	for number := range r.opStates[:r.audits] {
		if f := &r.opStates[number]; r.plan[number].Waits && f.sent && f.invoked > r.world.Now()-netsim.Time(r.scenario.Core.DependencyWait)/2 {
			count++
		}
	}
	return count
}

// mostElections is how many election time-outs a log may be without a leader after a fault, beyond
// the aftermath. Each try takes up to two, and a try may fail.
const mostElections = 4

// isLeader tells whether a server takes itself for the leader of the log.
func (s *server) isLeader() bool {
	return s.adopted != nil && view.IncarnationID(s.log.Leader) == s.life
}

// outlastsLease tells whether a fault has slowed the store so much since a time that a vote may outlast the
// shortest lease. A vote takes two messages and two syncs, and a lease is renewed when half of it is left.
func (r *run) outlastsLease(since netsim.Time) bool {
	return r.scenario.VariesSettings && slices.ContainsFunc(r.faults(), func(f netsim.FaultReport) bool {
		return slices.Contains(slowing, f.Effect.Kind) && f.Touched > 0 && (f.Ended == 0 || f.Ended >= since) &&
			slices.ContainsFunc(r.servers, func(s *server) bool { return s != nil && 4*f.Effect.Amount > netsim.Time(s.settings.RetryInterval) })
	})
}

// What is lost, and who belongs to the store.
var (
	diskHasLied = excuses(excuse{
		name: "disk-has-lied", faults: kinds{netsim.FalseSync}, forGood: true,
		says: "A crash took back what a disk had called durable. The history after that is not judged, nor are the rules that trust disks.",
	})
	lostForGood = excuses(excuse{
		name: "lost-for-good", faults: destroying, forGood: true,
		says: "A write that a client was told of counts no more, and the history is judged without it.",
	})
	deletedAway = excuses(excuse{
		name: "deleted-without-handover", faults: mishaps, grounds: []ground{liar},
		says: "An operator deletes a member, and its life ends before it has handed over. Writes that it alone had are lost.",
	})
	lifeIsOver = excuses(excuse{
		name: "life-is-replaced", faults: destroying, forGood: true,
		says: "A new life takes the place of a member, or a deleted node comes back without an invitation. The fault must have hit that node.",
	})
	wasInvited = excuses(excuse{
		name: "invitation-was-taken", grounds: []ground{withdrawal},
		says: "A deleted node joins though its invitation is deleted again: it had started over, and joins like any empty node.",
	})
	neverDecided = excuses(excuse{
		name: "decision-is-taken-back", faults: slices.Concat(ofProcesses, kinds{netsim.FailDisk}), forGood: true,
		says: "The only voter loses a configuration that it had neither synced nor revealed. The fault must have hit that node.",
	})
	beyondRepair = excuses(excuse{
		name: "beyond-repair", faults: destroying, forGood: true,
		says: "Too many voters, or all owners of a shard, are gone. The store need not come to rest, nor answer what needs them.",
	})
	cannotKnowKeys = excuses(excuse{
		name: "keys-stay-in-doubt", faults: slices.Concat(ofRoom, kinds{netsim.SlowSync}), forGood: true,
		says: "A store beyond repair refuses listings: an owner had no room once, and a lost owner cannot say what it missed.",
	})
	restoreIsLost = excuses(excuse{
		name: "restore-is-lost", faults: destroying, forGood: true,
		says: "Keys of a backup are not demanded. The fault must have hit the node that imports them.",
	})
	backupRevives = excuses(excuse{
		name: "backup-revives", grounds: []ground{importing},
		says: "A node holds an import instead of a later write of its key: the key was deleted, and its tombstone dropped.",
	})
	restoreCrawls = excuses(excuse{
		name: "restore-crawls", grounds: []ground{fewCounters},
		says: "A restore is not over in time: owners ignore imports that were overtaken, and each waits for its time-out.",
	})
	expiredAlone = excuses(excuse{
		name: "expired-alone", faults: ofClocks, forGood: true,
		says: "One replica has given a key up before its time: it heard no member, and its clock was ahead. The fault must have hit that node.",
	})
	expiredAhead = excuses(excuse{
		name: "expired-ahead", faults: ofClocks, forGood: true,
		says: "A client without that token finds a key that a plain read or deletion has found expired, by a time more than a minute ahead of the owner's.",
	})
	jumpUnconfirmed = excuses(excuse{
		name: "jump-is-unconfirmed", faults: ofClocks,
		says: "A key outlives its time at a node that has heard no member since its clock jumped. The fault must have hit that node.",
	})
	misdatedWrite = excuses(excuse{
		name: "misdated", faults: ofClocks,
		says: "A key lives for another time than it was written for. The fault must have hit the clock of its writer.",
	})
)

// Stops and readiness.
var (
	notReady = excuses(excuse{
		name: "not-ready", faults: slices.Concat(mishaps, ofClocks), grounds: []ground{forming, changing, slowDisk, liar, crippling, electing},
		says: "A member is not ready. If another node is stopped meanwhile, the promises of stops in turns are not owed any more.",
	})
	stopDisturbed = excuses(excuse{
		name: "stop-is-disturbed", faults: accidents, fades: second,
		says: "A node ends late or without a handover, or a request fails while nodes stop in turns.",
	})
	slowReturn = excuses(excuse{
		name: "return-is-slow", faults: slices.Concat(accidents, ofClocks, kinds{netsim.Echo}), slight: true, grounds: []ground{liar, crippling},
		says: "A restarted node waits for a time-out before it is ready.",
	})
	readyByOldNews = excuses(excuse{
		name: "ready-by-old-holdings", grounds: []ground{oldHoldings},
		says: "A node that is back calls itself ready, and lacks writes of a member: holdings do not say when they were sent.",
	})
	slowVotes = excuses(excuse{
		name: "syncs-add-up", grounds: []ground{slowDisk},
		says: "A conditional write fails while nodes stop in turns, or a page is late: either takes some ten syncs.",
	})
	leaseIsSoughtAnew = excuses(excuse{
		name: "replacing-outlasts-the-wait", faults: slowing, slight: true, fades: milli,
		says: "A conditional write waits all its time and finds no majority: a disk of its shard was replaced, and the round trips for the next lease may take longer.",
	})
	goesAtOnce = excuses(excuse{
		name: "deleted-without-shard", grounds: []ground{changing},
		says: "A member without a shard is deleted, and the writes that it has forwarded end in doubt. No handover keeps it.",
	})
	releasesUnknown = excuses(excuse{
		name: "releases-are-unknown", grounds: []ground{shortWait},
		says: "A write with a time to live runs out of time: the holdings that it waits for were of another epoch.",
	})
	heardBefore = excuses(excuse{
		name: "heard-before-restart", faults: slices.Concat(ofProcesses, kinds{netsim.FailDisk}), fades: milli,
		says: "A member knows nothing of a stop that its last process has confirmed. The fault must have hit that member.",
	})
	ownerStops = excuses(excuse{
		name: "owner-stops", faults: kinds{netsim.Stop, netsim.Replace},
		says: "A node calls a shard down though it takes an owner for up: that owner is about to end.",
	})
	standsStill = excuses(excuse{
		name: "change-stands-still", faults: mishaps, grounds: []ground{liar, crippling, electing, throttled},
		says: "A change of members or owners makes no progress, or is rolled back.",
	})
	leaderIsLost = excuses(excuse{
		name: "leader-is-lost", faults: slices.Concat(mishaps, kinds{netsim.Echo}), grounds: []ground{changing},
		says: "The configuration log has no leader for some election time-outs. An echo of the last leader puts elections off.",
	})
	noLeader = excuses(excuse{
		name: "no-leader", grounds: []ground{electing},
		says: "An administrative request is not decided in time, or a request needs a replacement or a retirement that is still to be decided.",
	})
	logCrawls = excuses(excuse{
		name: "log-crawls", grounds: []ground{backlog}, fades: milli,
		says: "An administrative request is not decided in time: it waits behind repeated reports.",
	})
	reportsDrain = excuses(excuse{
		name: "reports-drain", grounds: []ground{backlog},
		says: "Settled members differ in the index of their configuration, not in its epoch: the log still commits repeated reports.",
	})
	voteIsLate = excuses(excuse{
		name: "vote-is-late", faults: destroying, forGood: true,
		says: "A settled member has no vote yet: a log of the addition limits on slow disks still replaces lost voters, and makes progress.",
	})
	leaderHangs = excuses(excuse{
		name: "leader-hangs", faults: kinds{netsim.SlowSync}, fades: milli,
		says: "A node that takes itself for the leader rolls no reshard back: its disk hangs. The fault must have hit that node.",
	})
	heldBackAnswers = excuses(excuse{
		name: "answers-come-at-once", faults: kinds{netsim.Pause, netsim.Clog, netsim.SlowSync, netsim.Delay},
		says: "A node asks very often to be let in, or to form the store: it answers each welcome, and a fault has held many back.",
	})
)

// What clients are told, and what nodes conclude.
var (
	inDoubt = excuses(excuse{
		name: "in-doubt", faults: mishaps, grounds: []ground{fewCounters, slowDisk, liar, crippling},
		says: "A write ends with an unknown outcome.",
	})
	sentToLostLife = excuses(excuse{
		name: "newcomer-trusts-lost-life", faults: destroying, forGood: true,
		says: "A write ends in doubt: a node that has just joined takes all members for up, and forwards to a lost one. The fault must have hit that member.",
	})
	senderIsShorter = excuses(excuse{
		name: "sender-is-impatient", grounds: []ground{impatience},
		says: "A conditional write ends in doubt that its owner may refuse: the sender's time-out is shorter than the owner's.",
	})
	votesOutlast = excuses(excuse{
		name: "votes-outlast-the-wait", grounds: []ground{impatience},
		says: "A conditional write ends in doubt on slightly slow links or disks: its wait for the lease has left less time than its votes may take.",
	})
	unavailable = excuses(excuse{
		name: "unavailable", faults: mishaps, grounds: []ground{forming, changing, slowDisk, liar, crippling},
		says: "A request is refused, stays without an answer, or finds too few replicas.",
	})
	slowAnswer = excuses(excuse{
		name: "slow", faults: slices.Concat(mishaps, ofClocks, kinds{netsim.Echo}), slight: true, grounds: []ground{forming, changing, fewCounters, liar, crippling},
		says: "A request takes longer than its messages and syncs do.",
	})
	noMember = excuses(excuse{
		name: "no-member", grounds: []ground{outside},
		says: "A node refuses its clients, or leaves them in doubt, because it is no member or is leaving.",
	})
	overloaded = excuses(excuse{
		name: "overloaded", grounds: []ground{lowLimit},
		says: "A request is refused because too many wait.",
	})
	operatorsCrowd = excuses(excuse{
		name: "operators-crowd", grounds: []ground{fewOperators},
		says: "An administrative request is refused because too many wait.",
	})
	cannotWait = excuses(excuse{
		name: "unconfirmed-at-once", grounds: []ground{fullQueue}, fades: milli,
		says: "A write is answered as unconfirmed at once, because too many requests wait.",
	})
	leaseMisfits = excuses(excuse{
		name: "lease-does-not-fit", grounds: []ground{shortLease, longLease},
		says: "A conditional write finds no majority, because each lease ends before its votes arrive, or the last one ends too late.",
	})
	leaseIsAhead = excuses(excuse{
		name: "lease-is-ahead", faults: ofClocks, forGood: true,
		says: "A conditional write fails until a lease from when clocks were ahead is over: the new leaseholder waits, and the old one is outvoted.",
	})
	pageWaits = excuses(excuse{
		name: "page-waits-for-disk", faults: kinds{netsim.SlowSync}, fades: milli,
		says: "A page takes longer than its time-outs, because a part waits for the disk. The fault must have hit that node.",
	})
	stillWatched = excuses(excuse{
		name: "still-watched", grounds: []ground{lateWatch},
		says: "A question for changes waits at a settled node: its client was behind with its operations.",
	})
	noChange = excuses(excuse{
		name: "nothing-was-deleted", grounds: []ground{importing},
		says: "A subscriber does not hear of the deletion of a key that never had a value.",
	})
	outcomeSkipped = excuses(excuse{
		name: "outcome-is-skipped", grounds: []ground{changing},
		says: "A node does not know how its reshard or its added member fared: it has skipped the configurations that showed it.",
	})
	noRoom = excuses(excuse{
		name: "no-room", faults: slices.Concat(ofRoom, kinds{netsim.SlowSync, netsim.Pause, netsim.Slow}), grounds: []ground{slowDisk},
		says: "A node says that its disk or its memory is full, or that its disk hangs.",
	})
	fullEchoes = excuses(excuse{
		name: "full-disk-echoes", faults: kinds{netsim.Echo},
		says: "A node refuses a write until the next heartbeat of an owner: it has heard an echo from when that disk was full.",
	})
	tooLate = excuses(excuse{
		name: "too-late", faults: slices.Concat(mishaps, ofClocks, kinds{netsim.Echo, netsim.Duplicate}), grounds: []ground{slowDisk, forming, changing},
		says: "An owner does not make a forwarded write, because it comes too late or has waited there too long.",
	})
	looksDown = excuses(excuse{
		name: "looks-down", faults: mishaps, grounds: []ground{forming, changing, liar, crippling},
		says: "A node takes a member for down.",
	})
	downAgain = excuses(excuse{
		name: "ended-life-echoes", faults: kinds{netsim.Echo},
		says: "A node takes a member for down long after its disk was lost: an echo of that life has made it look up.",
	})
	clockLooksWrong = excuses(excuse{
		name: "clock-looks-wrong", faults: ofClocks,
		says: "A node goes by the time of other members instead of its own.",
	})
	staleClock = excuses(excuse{
		name: "clock-news-missed", faults: mishaps,
		says: "A node takes its clock for wrong after all clocks are right again: it has missed the notices that say so.",
	})
	staleStamp = excuses(excuse{
		name: "restart-news-missed", faults: slices.Concat(ofProcesses, kinds{netsim.FailDisk}),
		says: "An owner sends a write back as late: the sender goes by the clock of its last process until the next notice. The fault must have hit that owner.",
	})
	askedInVain = excuses(excuse{
		name: "first-notices-lost", faults: kinds{netsim.Partition, netsim.Block, netsim.Bridge, netsim.Isolate, netsim.Loss},
		says: "A sender goes by the clock of an owner's last process for two more rounds of notices: the notices of the new one were lost so far.",
	})
	forwardOutlasted = excuses(excuse{
		name: "syncs-outlast-forward", grounds: []ground{slowDisk},
		says: "A healed store leaves a forwarded write in doubt: four syncs may take longer than the time-out of its sender.",
	})
	auditDeclined = excuses(excuse{
		name: "healed-and-declined", grounds: []ground{impatience, slowDisk, crippling},
		says: "A healed store does not confirm the last write of a client, or does not decide its condition in time.",
	})
)
