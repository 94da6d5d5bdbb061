package netsim

// target is what a kind is aimed at.
type target uint8

const (
	onGroups target = iota + 1
	onLinks
	onNodes
)

// concern says whose work a fault in effect is asked about.
type concern uint8

const (
	ofLinks concern = iota
	ofHandling
	ofProcesses
	ofClocks
	ofDisks // and of memory, and of connections
	ofPrograms
	concerns
)

// kindRow is what tells a kind of faults from the others, but for what it does.
type kindRow struct {
	word    string // in a schedule
	target  target
	concern concern
	cuts    bool  // it drops every message on the links that it covers
	chance  bool  // it takes a probability
	scale   Ratio // it takes a length of time: the most of it, in parts of Swarm.Strongest
	signed  bool  // which may be negative
	unasked bool  // nothing draws it unless asked to: a store may lose something by it, or not know such a thing
	// prose is what a story says. {nodes} are those that it hits, {is} agrees with them,
	// {peers} are the others, {links} says where messages suffer, {sides} are the groups.
	prose string
}

// row is that of the kind; an unknown one has no target.
func (k FaultKind) row() kindRow {
	switch k {
	case 0:
		return kindRow{word: "none"}
	case Partition:
		return kindRow{word: "partition", target: onGroups, cuts: true, prose: "the network splits into {sides}"}
	case Block:
		return kindRow{word: "block", target: onLinks, cuts: true, prose: "nothing gets from {nodes} to {peers}"}
	case Bridge:
		return kindRow{word: "bridge", target: onGroups, cuts: true, prose: "{sides} see each other through {via} only"}
	case Isolate:
		return kindRow{word: "isolate", target: onLinks, cuts: true, prose: "{nodes} {is} cut off from {peers}"}
	case Loss:
		return kindRow{word: "loss", target: onLinks, chance: true, prose: "{chance} of the messages {links} get lost"}
	case Duplicate:
		return kindRow{word: "duplicate", target: onLinks, chance: true, prose: "{chance} of the messages {links} arrive twice"}
	case Reorder:
		return kindRow{word: "reorder", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} take up to {amount} longer, each its own time,"}
	case Delay:
		return kindRow{word: "delay", target: onLinks, scale: Ratio{1, 1}, prose: "messages {links} take {amount} longer"}
	case Clog:
		return kindRow{word: "clog", target: onLinks, prose: "messages {links} are held back"}
	case Pause:
		return kindRow{word: "pause", target: onNodes, concern: ofHandling, prose: "{nodes} {is} paused"}
	case Slow:
		return kindRow{word: "slow", target: onNodes, concern: ofHandling, scale: Ratio{1, 4}, prose: "{nodes} takes {amount} longer for everything"}
	case Crash:
		return kindRow{word: "crash", target: onNodes, concern: ofProcesses, prose: "{nodes} crashed, with the disk kept,"}
	case Wipe:
		return kindRow{word: "wipe", target: onNodes, concern: ofProcesses, unasked: true, prose: "{nodes} crashed, and the disk is lost,"}
	case Skew:
		return kindRow{word: "skew", target: onNodes, concern: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} is off by {amount}"}
	case Jump:
		return kindRow{word: "jump", target: onNodes, concern: ofClocks, scale: Ratio{10, 1}, signed: true, prose: "the clock of {nodes} jumps by {amount}, to come back slowly,"}
	case Freeze:
		return kindRow{word: "freeze", target: onNodes, concern: ofClocks, prose: "the clock of {nodes} stands still"}
	case SlowSync:
		return kindRow{word: "slow-sync", target: onNodes, concern: ofDisks, scale: Ratio{1, 4}, prose: "the disk of {nodes} takes {amount} longer"}
	case Kill:
		return kindRow{word: "kill", target: onNodes, concern: ofProcesses, unasked: true, prose: "{nodes} crashed and never came back"}
	case Tear:
		return kindRow{word: "tear", target: onNodes, concern: ofProcesses, prose: "{nodes} crashed in the middle of writing, with a part of it on disk,"}
	case FailDisk:
		return kindRow{word: "fail-disk", target: onNodes, concern: ofDisks, prose: "the disk of {nodes} refuses what is written, which ends the process,"}
	case FillDisk:
		return kindRow{word: "fill-disk", target: onNodes, concern: ofDisks, prose: "the disk of {nodes} is full"}
	case FalseSync:
		return kindRow{word: "false-sync", target: onNodes, concern: ofDisks, unasked: true, prose: "the disk of {nodes} says that it wrote what it did not"}
	case ShortMemory:
		return kindRow{word: "short-memory", target: onNodes, concern: ofDisks, unasked: true, prose: "the memory of {nodes} is short"}
	case FillMemory:
		return kindRow{word: "fill-memory", target: onNodes, concern: ofDisks, unasked: true, prose: "the memory of {nodes} is full"}
	case Stop:
		return kindRow{word: "stop", target: onNodes, concern: ofProcesses, unasked: true, prose: "{nodes} {is} stopped in order, with the disk kept,"}
	case Replace:
		return kindRow{word: "replace", target: onNodes, concern: ofProcesses, unasked: true, prose: "{nodes} {is} stopped in order, and the disk is lost,"}
	case Echo:
		return kindRow{word: "echo", target: onLinks, chance: true, scale: Ratio{10, 1}, unasked: true, prose: "{chance} of the messages {links} arrive again, up to {amount} later,"}
	default:
		return k.rowOfPrograms()
	}
}

// rowOfPrograms is that of a kind that only nodes with files and goroutines meet.
func (k FaultKind) rowOfPrograms() kindRow {
	switch k {
	case FailSync:
		return kindRow{word: "fail-sync", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "{chance} of the syncs of {nodes} fail, and what they were about is never written,"}
	case FailFiles:
		return kindRow{word: "fail-files", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "{chance} of the calls for files of {nodes} fail"}
	case FlipBit:
		return kindRow{word: "flip-bit", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "{chance} of the pages that {nodes} writes have a bit flipped"}
	case LoseWrite:
		return kindRow{word: "lose-write", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "{chance} of the pages that {nodes} writes never reach the disk, which says that they did,"}
	case MisplaceWrite:
		return kindRow{word: "misplace-write", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "{chance} of the pages that {nodes} writes get to where another one belongs"}
	case Break:
		return kindRow{word: "break", target: onNodes, concern: ofDisks, chance: true, unasked: true, prose: "connections to {nodes} break at {chance} of their exchanges"}
	case Interrupt:
		return kindRow{word: "interrupt", target: onNodes, concern: ofPrograms, unasked: true, prose: "a goroutine of {nodes} is held back"}
	default:
		return kindRow{word: "unknown"}
	}
}

// String is the word that stands for the kind in a schedule.
func (k FaultKind) String() string { return k.row().word }

// Prose is what a story says of such a fault, with {nodes}, {is}, {peers}, {links},
// {sides}, {via}, {chance} and {amount} in the place of who and how much.
func (k FaultKind) Prose() string { return k.row().prose }

func (k FaultKind) hasAmount() bool { return k.row().scale.Num > 0 }
