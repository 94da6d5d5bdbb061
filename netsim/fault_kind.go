package netsim

// target is the kind of object that a fault applies to.
type target uint8

const (
	onGroups target = iota + 1
	onLinks
	onNodes
)

// faultClass groups active faults by the part of the simulator that consults them.
type faultClass uint8

const (
	ofLinks faultClass = iota
	ofHandling
	ofProcesses
	ofClocks
	ofDisks // also memory and connections
	ofPrograms
	numClasses
)

// kindInfo holds the static properties of a fault kind.
type kindInfo struct {
	word   string // keyword in a schedule
	target target
	class  faultClass
	cuts   bool  // drops every message on the links that it covers
	chance bool  // takes a probability
	scale  Ratio // takes an amount; the maximum, relative to Swarm.Strongest
	signed bool  // the amount may be negative
	optIn  bool  // generated only on request: it may lose data, or not apply to the system
	// prose is the template for failure traces. {nodes} is the affected nodes, {is} the verb that agrees with them,
	// {peers} the other nodes, {links} the affected links, and {sides} the groups.
	prose string
}

// info returns the properties of k. An unknown kind has no target.
func (k FaultKind) info() kindInfo {
	switch k {
	case 0:
		return kindInfo{word: "none"}
	case Partition:
		return kindInfo{word: "partition", target: onGroups, cuts: true, prose: "the network splits into {sides}"}
	case Block:
		return kindInfo{word: "block", target: onLinks, cuts: true, prose: "messages from {nodes} to {peers} are blocked"}
	case Bridge:
		return kindInfo{word: "bridge", target: onGroups, cuts: true, prose: "{sides} are connected only through {via}"}
	case Isolate:
		return kindInfo{word: "isolate", target: onLinks, cuts: true, prose: "{nodes} {is} cut off from {peers}"}
	case Loss:
		return kindInfo{word: "loss", target: onLinks, chance: true, prose: "{chance} of the messages {links} are lost"}
	case Duplicate:
		return kindInfo{word: "duplicate", target: onLinks, chance: true, prose: "{chance} of the messages {links} arrive twice"}
	case Reorder:
		return kindInfo{word: "reorder", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} are reordered by random delays of up to {amount}"}
	case Delay:
		return kindInfo{word: "delay", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} are delayed by {amount}"}
	case Clog:
		return kindInfo{word: "clog", target: onLinks, prose: "messages {links} are held back"}
	case Pause:
		return kindInfo{word: "pause", target: onNodes, class: ofHandling, prose: "{nodes} {is} paused"}
	case Slow:
		return kindInfo{word: "slow", target: onNodes, class: ofHandling, scale: Ratio{1, 4}, prose: "{nodes} {is} slowed by {amount} per event"}
	case Crash:
		return kindInfo{word: "crash", target: onNodes, class: ofProcesses, prose: "{nodes} crashed (disk intact) and stayed down"}
	case Wipe:
		return kindInfo{word: "wipe", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} crashed (disk lost) and stayed down"}
	case Skew:
		return kindInfo{word: "skew", target: onNodes, class: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} is off by {amount}"}
	case Jump:
		return kindInfo{word: "jump", target: onNodes, class: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} jumps by {amount} and drifts back"}
	case Freeze:
		return kindInfo{word: "freeze", target: onNodes, class: ofClocks, prose: "the clock of {nodes} is frozen"}
	case SlowSync:
		return kindInfo{word: "slow-sync", target: onNodes, class: ofDisks, scale: Ratio{1, 4}, prose: "syncs on {nodes} take {amount} longer"}
	case Kill:
		return kindInfo{word: "kill", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} crashed and never came back"}
	case Tear:
		return kindInfo{word: "tear", target: onNodes, class: ofProcesses, prose: "{nodes} crashed (torn write) and stayed down"}
	case FailDisk:
		return kindInfo{word: "fail-disk", target: onNodes, class: ofDisks, prose: "disk writes on {nodes} fail, which ends the process,"}
	case FillDisk:
		return kindInfo{word: "fill-disk", target: onNodes, class: ofDisks, prose: "the disk of {nodes} is full"}
	case FalseSync:
		return kindInfo{word: "false-sync", target: onNodes, class: ofDisks, optIn: true, prose: "the disk of {nodes} acknowledges syncs without writing the data"}
	case ShortMemory:
		return kindInfo{word: "short-memory", target: onNodes, class: ofDisks, optIn: true, prose: "{nodes} {is} low on memory"}
	case FillMemory:
		return kindInfo{word: "fill-memory", target: onNodes, class: ofDisks, optIn: true, prose: "{nodes} {is} out of memory"}
	case Stop:
		return kindInfo{word: "stop", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} {is} shut down gracefully (disk intact)"}
	case Replace:
		return kindInfo{word: "replace", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} {is} shut down gracefully (disk lost)"}
	case Echo:
		return kindInfo{word: "echo", target: onLinks, chance: true, scale: Ratio{10, 1}, optIn: true, prose: "{chance} of the messages {links} arrive again, up to {amount} later,"}
	default:
		return k.programInfo()
	}
}

// programInfo returns the properties of the kinds that apply only to nodes with files and goroutines.
func (k FaultKind) programInfo() kindInfo {
	switch k {
	case FailSync:
		return kindInfo{word: "fail-sync", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the syncs of {nodes} fail and lose their data"}
	case FailFiles:
		return kindInfo{word: "fail-files", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the file operations of {nodes} fail"}
	case FlipBit:
		return kindInfo{word: "flip-bit", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes have a bit flipped"}
	case LoseWrite:
		return kindInfo{word: "lose-write", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes are silently lost"}
	case MisplaceWrite:
		return kindInfo{word: "misplace-write", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes land at the wrong offset"}
	case Break:
		return kindInfo{word: "break", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "connections to {nodes} break at {chance} of their exchanges"}
	case Interrupt:
		return kindInfo{word: "interrupt", target: onNodes, class: ofPrograms, optIn: true, prose: "a goroutine of {nodes} is delayed"}
	default:
		return kindInfo{word: "unknown"}
	}
}

// String returns the kind's keyword in a schedule.
func (k FaultKind) String() string { return k.info().word }

// Prose returns the template that describes the fault in a failure trace. It may contain the placeholders {nodes},
// {is}, {peers}, {links}, {sides}, {via}, {chance} and {amount}.
func (k FaultKind) Prose() string { return k.info().prose }

func (k FaultKind) hasAmount() bool { return k.info().scale.Num > 0 }
