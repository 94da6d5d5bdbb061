package netsim

// faultTarget is the kind of object that a fault applies to.
type faultTarget uint8

const (
	onGroups faultTarget = iota + 1
	onLinks
	onNodes
)

// faultClass groups active faults by the part of the simulator that applies them, such as links, disks or clocks.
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

// faultKindInfo holds the static properties of a fault kind.
type faultKindInfo struct {
	word   string // keyword in a schedule
	target faultTarget
	class  faultClass
	cuts   bool  // drops every message on the links that it covers
	chance bool  // takes a probability
	scale  Ratio // takes an amount; the maximum, relative to Swarm.Strongest
	signed bool  // the amount may be negative
	optIn  bool  // generated only on request: it may lose data, or not apply to the system
	// prose is the sentence template that describes the fault in failure traces. {nodes} is the affected nodes, {is}
	// the verb that agrees with them, {peers} the other nodes, {links} the affected links, and {sides} the groups.
	prose string
}

// info returns the static properties of the fault kind k. For an unknown kind, the target field is zero.
func (k FaultKind) info() faultKindInfo {
	switch k {
	case 0:
		return faultKindInfo{word: "none"}
	case Partition:
		return faultKindInfo{word: "partition", target: onGroups, cuts: true, prose: "the network splits into {sides}"}
	case Block:
		return faultKindInfo{word: "block", target: onLinks, cuts: true, prose: "messages from {nodes} to {peers} are blocked"}
	case Bridge:
		return faultKindInfo{word: "bridge", target: onGroups, cuts: true, prose: "{sides} are connected only through {via}"}
	case Isolate:
		return faultKindInfo{word: "isolate", target: onLinks, cuts: true, prose: "{nodes} {is} cut off from {peers}"}
	case Loss:
		return faultKindInfo{word: "loss", target: onLinks, chance: true, prose: "{chance} of the messages {links} are lost"}
	case Duplicate:
		return faultKindInfo{word: "duplicate", target: onLinks, chance: true, prose: "{chance} of the messages {links} arrive twice"}
	case Reorder:
		return faultKindInfo{word: "reorder", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} are reordered by random delays of up to {amount}"}
	case Delay:
		return faultKindInfo{word: "delay", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} are delayed by {amount}"}
	case Clog:
		return faultKindInfo{word: "clog", target: onLinks, prose: "messages {links} are held back"}
	case Pause:
		return faultKindInfo{word: "pause", target: onNodes, class: ofHandling, prose: "{nodes} {is} paused"}
	case Slow:
		return faultKindInfo{word: "slow", target: onNodes, class: ofHandling, scale: Ratio{1, 4}, prose: "{nodes} {is} slowed by {amount} per event"}
	case Crash:
		return faultKindInfo{word: "crash", target: onNodes, class: ofProcesses, prose: "{nodes} crashed (disk intact) and stayed down"}
	case Wipe:
		return faultKindInfo{word: "wipe", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} crashed (disk lost) and stayed down"}
	case Skew:
		return faultKindInfo{word: "skew", target: onNodes, class: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} is off by {amount}"}
	case Jump:
		return faultKindInfo{word: "jump", target: onNodes, class: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} jumps by {amount} and drifts back"}
	case Freeze:
		return faultKindInfo{word: "freeze", target: onNodes, class: ofClocks, prose: "the clock of {nodes} is frozen"}
	case SlowSync:
		return faultKindInfo{word: "slow-sync", target: onNodes, class: ofDisks, scale: Ratio{1, 4}, prose: "syncs on {nodes} take {amount} longer"}
	case Kill:
		return faultKindInfo{word: "kill", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} crashed and never came back"}
	case Tear:
		return faultKindInfo{word: "tear", target: onNodes, class: ofProcesses, prose: "{nodes} crashed (torn write) and stayed down"}
	case FailDisk:
		return faultKindInfo{word: "fail-disk", target: onNodes, class: ofDisks, prose: "disk writes on {nodes} fail, which ends the process,"}
	case FillDisk:
		return faultKindInfo{word: "fill-disk", target: onNodes, class: ofDisks, prose: "the disk of {nodes} is full"}
	case FalseSync:
		return faultKindInfo{word: "false-sync", target: onNodes, class: ofDisks, optIn: true, prose: "the disk of {nodes} acknowledges syncs without writing the data"}
	case ShortMemory:
		return faultKindInfo{word: "short-memory", target: onNodes, class: ofDisks, optIn: true, prose: "{nodes} {is} low on memory"}
	case FillMemory:
		return faultKindInfo{word: "fill-memory", target: onNodes, class: ofDisks, optIn: true, prose: "{nodes} {is} out of memory"}
	case Stop:
		return faultKindInfo{word: "stop", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} {is} shut down gracefully (disk intact)"}
	case Replace:
		return faultKindInfo{word: "replace", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} {is} shut down gracefully (disk lost)"}
	case Unmount:
		return faultKindInfo{word: "unmount", target: onNodes, class: ofProcesses, optIn: true, prose: "{nodes} ran on an empty disk (own disk intact)"}
	case Echo:
		return faultKindInfo{word: "echo", target: onLinks, chance: true, scale: Ratio{10, 1}, optIn: true, prose: "{chance} of the messages {links} arrive again, up to {amount} later,"}
	case Lag:
		return faultKindInfo{
			word: "lag", target: onLinks, chance: true, scale: Ratio{1, 1}, optIn: true,
			prose: "{chance} of the messages {links} are delayed by up to {amount}",
		}
	default:
		return k.programFaultKindInfo()
	}
}

// programFaultKindInfo returns the properties of the kinds that apply only to nodes with files and goroutines.
func (k FaultKind) programFaultKindInfo() faultKindInfo {
	switch k {
	case FailSync:
		return faultKindInfo{word: "fail-sync", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the syncs of {nodes} fail and lose their data"}
	case FailFiles:
		return faultKindInfo{word: "fail-files", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the file operations of {nodes} fail"}
	case FlipBit:
		return faultKindInfo{word: "flip-bit", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes have a bit flipped"}
	case LoseWrite:
		return faultKindInfo{word: "lose-write", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes are silently lost"}
	case MisplaceWrite:
		return faultKindInfo{word: "misplace-write", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "{chance} of the pages that {nodes} writes land at the wrong offset"}
	case Break:
		return faultKindInfo{word: "break", target: onNodes, class: ofDisks, chance: true, optIn: true, prose: "connections to {nodes} break at {chance} of their exchanges"}
	case Interrupt:
		return faultKindInfo{word: "interrupt", target: onNodes, class: ofPrograms, optIn: true, prose: "a goroutine of {nodes} is delayed"}
	default:
		return faultKindInfo{word: "unknown"}
	}
}

// String returns the kind's keyword in a schedule.
func (k FaultKind) String() string { return k.info().word }

// DescriptionTemplate returns the template that describes the fault in a failure trace. It may contain the placeholders
// {nodes}, {is}, {peers}, {links}, {sides}, {via}, {chance} and {amount}.
func (k FaultKind) DescriptionTemplate() string { return k.info().prose }

func (k FaultKind) hasDelayOrOffset() bool { return k.info().scale.Num > 0 }
