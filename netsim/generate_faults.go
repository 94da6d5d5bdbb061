package netsim

// Swarm generates random fault schedules by swarm testing (Groce et al., ISSTA 2012). For each run it first chooses a
// subset of the fault kinds and their strengths, then the faults themselves. A run with three kinds reaches states that
// a mix of all kinds would never reach.
type Swarm struct {
	// Targets are the nodes that faults may hit. Link faults apply only to links between targets, so other nodes see
	// nothing but latency.
	Targets NodeSet
	// Kinds lists the allowed fault kinds. Nil means RecoverableFaultKinds().
	Kinds []FaultKind
	// Count is the average number of faults in a schedule. The actual number varies by up to a third. Zero means 12.
	Count int
	// Begin and End delimit the period in which faults are generated. The schedule is empty unless End is after Begin.
	Begin, End Time
	// Longest is the maximum duration of a fault. Zero means a third of the time from Begin to End.
	Longest Time
	// Situations lists the coverage probes that can trigger faults, and Triggered is the fraction of faults that begin
	// when a target hits one of them instead of at a fixed time. Such a fault usually affects the node that hit the
	// probe, or all other targets. It may begin before Begin or after End, and ends at Config.ChaosEnd at the latest.
	Situations []string
	Triggered  Ratio
	// AtSyncs is the fraction of crashes that are triggered by a disk sync instead of starting at a fixed time. They
	// happen when the sync begins, when it completes, or right after the process is notified. A store's work between
	// two syncs takes no virtual time, so a random crash time would hardly ever hit it.
	AtSyncs Ratio
	// Kills is the maximum number of nodes killed in a run. Zero disables Kill.
	Kills int
	// Strongest is the maximum delay (Fault.Amount) of Delay and Reorder faults. Slow and SlowSync faults get at most a
	// quarter of it, and clock faults at most ten times as much. Zero means one second.
	Strongest Time
}

// RecoverableFaultKinds returns the fault kinds that Swarm uses by default, all of which a correct store survives
// without losing an acknowledged write. It omits Wipe, Kill and FalseSync, and the kinds that need support from the
// node's code, such as memory faults.
func RecoverableFaultKinds() []FaultKind {
	var recoverable []FaultKind
	for kind := Partition; kind <= lastKind; kind++ {
		if !kind.info().optIn {
			recoverable = append(recoverable, kind)
		}
	}
	return recoverable
}

// Draw generates the fault schedule for a seed, sorted by time. Each kind and each fault is derived from the seed
// independently, so adding a kind does not reshuffle the faults of the others.
func (s Swarm) Draw(seed Seed) Schedule {
	if s.End <= s.Begin || s.Targets == 0 {
		return nil
	}
	if s.Count == 0 {
		s.Count = 12
	}
	if s.Longest == 0 {
		s.Longest = max(1, (s.End-s.Begin)/3)
	}
	if s.Strongest == 0 {
		s.Strongest = Second
	}
	kinds := s.chooseFaultKinds(seed)
	if len(kinds) == 0 {
		return nil
	}
	number := seed.Stream("swarm count")
	third := uint64(s.Count / 3)
	count := s.Count + int(number.Below(2*third+1)) - int(third)
	var schedule Schedule
	limit := killedNodeBudget{left: s.Kills}
	for i := range count {
		kind := pickFaultKind(seed, kinds, uint64(i))
		fault := s.generateFault(seed, kind, uint64(i))
		if kind == Kill && !limit.tryReserve(fault.Nodes) {
			continue
		}
		at := len(schedule)
		for at > 0 && schedule[at-1].At > fault.At {
			at--
		}
		schedule = append(schedule, Fault{})
		copy(schedule[at+1:], schedule[at:])
		schedule[at] = fault
	}
	return schedule
}

// killedNodeBudget tracks the nodes that a generated schedule kills permanently, to keep their number within
// Swarm.Kills.
type killedNodeBudget struct {
	left   int
	killed NodeSet
}

// tryReserve reports whether killing the nodes stays within the limit, and if so counts them as killed.
func (l *killedNodeBudget) tryReserve(nodes NodeSet) bool {
	more := nodes &^ l.killed &^ placeholderBits
	need := more.Len()
	if nodes&Met != 0 { // it may resolve to a node that is not yet killed
		need++
	}
	if need > l.left {
		return false
	}
	l.left -= need
	l.killed |= more
	return true
}

// chooseFaultKinds selects the fault kinds of a run. It includes each allowed kind with probability 1/2, and at least
// one.
func (s Swarm) chooseFaultKinds(seed Seed) []FaultKind {
	kinds := s.Kinds
	if kinds == nil {
		kinds = RecoverableFaultKinds()
	}
	var possible, drawn []FaultKind
	for _, kind := range kinds {
		if !s.canGenerate(kind) {
			continue
		}
		possible = append(possible, kind)
		if seed.Draw("swarm kind", uint64(kind))&1 == 0 {
			drawn = append(drawn, kind)
		}
	}
	if len(drawn) == 0 && len(possible) > 0 {
		drawn = append(drawn, pickFaultKind(seed, possible, ^uint64(0)))
	}
	return drawn
}

// canGenerate reports whether s.Targets has enough nodes for a fault of the given kind.
func (s Swarm) canGenerate(kind FaultKind) bool {
	switch {
	case kind == 0 || kind > lastKind:
		return false
	case kind == Kill:
		return s.Kills > 0
	case kind == Bridge:
		return s.Targets.Len() >= 3
	case kind.info().target != onNodes:
		return s.Targets.Len() >= 2
	}
	return true
}

// pickFaultKind chooses the kind of a fault by rendezvous hashing, so that adding a kind to the list changes only the
// faults that now choose it.
func pickFaultKind(seed Seed, kinds []FaultKind, index uint64) FaultKind {
	key := seed.Key("swarm winner")
	best := kinds[0]
	for _, kind := range kinds[1:] {
		if key.At(index, uint64(kind)) > key.At(index, uint64(best)) {
			best = kind
		}
	}
	return best
}

func (s Swarm) generateFault(seed Seed, kind FaultKind, index uint64) Fault {
	draw := seed.Stream("swarm fault", index, uint64(kind))
	strength := seed.Stream("swarm strength", uint64(kind))
	f := Fault{Kind: kind}
	f.For = logUniform(&draw, max(1, s.Longest/64), s.Longest)
	f.For = min(f.For, s.End-s.Begin)
	f.At = draw.Between(s.Begin, s.End-f.For)
	f.At = max(s.Begin, f.At-f.At%Millisecond) // round for readability
	if kind.info().chance {
		// All faults of one kind in a run get the same probability, between 1/50 and 1/2.
		f.Chance = Ratio{1, uint32(2 + strength.Below(6)*strength.Below(9) + strength.Below(9))}
	}
	if kind.hasDelayOrOffset() {
		f.Amount = s.chooseDelayOrOffset(&draw, &strength, kind)
	}
	if kind == Interrupt { // log-uniform, since the number of points is unknown
		f.Points = uint32(1 + draw.Below(2<<draw.Below(12)))
	}
	switch kind.info().target {
	case onGroups:
		s.choosePartitionGroups(&draw, &f)
	case onLinks:
		s.chooseLinks(&draw, &f)
	default:
		f.Nodes = s.chooseNodes(&draw, kind)
	}
	if kind == Kill {
		f.For = 0
	}
	if len(s.Situations) > 0 && s.Triggered.Num > 0 && s.Triggered.Hits(seed.Draw("swarm triggered", index)) {
		s.addRandomTrigger(seed.Stream("swarm trigger", index), seed, index, &f)
	} else if s.AtSyncs.Num > 0 && (kind == Crash || kind == Tear || kind == Wipe) && s.AtSyncs.Hits(seed.Draw("swarm sync", index)) {
		triggerOnSync(seed.Stream("swarm sync", index), &f)
	}
	return f
}

// chooseDelayOrOffset returns a random delay or clock offset for Fault.Amount. Its order of magnitude comes from the
// random stream strength, which is the same for all faults of this kind in a run.
func (s Swarm) chooseDelayOrOffset(draw, strength *Stream, kind FaultKind) Time {
	scale := kind.info().scale
	most := max(s.Strongest*Time(scale.Num)/Time(scale.Den), Millisecond)
	limit := logUniform(strength, most/100, most)
	amount := truncateToThreeDigits(logUniform(draw, max(limit/8, Microsecond), max(limit, Microsecond)))
	if kind.info().signed && draw.Below(2) == 0 {
		return -amount
	}
	return amount
}

// logUniform returns a random duration whose order of magnitude is uniformly distributed.
func logUniform(draw *Stream, low, high Time) Time {
	low = max(low, 1)
	doublings := uint64(0)
	for bound := low; bound < high/2; bound *= 2 {
		doublings++
	}
	low <<= draw.Below(doublings + 1)
	return truncateToThreeDigits(draw.Between(min(low, high), min(2*low, high)))
}

// truncateToThreeDigits truncates t to three significant digits, to keep schedules readable.
func truncateToThreeDigits(t Time) Time {
	unit := Time(1)
	for t/unit >= 1000 {
		unit *= 10
	}
	return max(1, t/unit*unit)
}

func (s Swarm) choosePartitionGroups(draw *Stream, f *Fault) {
	rest := s.Targets
	if f.Kind == Bridge {
		f.Via = rest.nth(int(draw.Below(uint64(rest.Len()))))
		rest &^= Nodes(f.Via)
	}
	sides := 2
	if f.Kind == Partition && rest.Len() > 2 && draw.Below(5) == 0 {
		sides = 3
	}
	f.Groups = make([]NodeSet, sides)
	// First put one node in each group, so that no side of the partition is empty.
	for i := range f.Groups {
		id := rest.nth(int(draw.Below(uint64(rest.Len()))))
		f.Groups[i] |= Nodes(id)
		rest &^= Nodes(id)
	}
	for ; rest != 0; rest &= rest - 1 {
		f.Groups[draw.Below(uint64(sides))] |= Nodes(rest.first())
	}
}

// chooseLinks sets the links that f affects: those between two random disjoint sets of targets, or all links between
// targets.
func (s Swarm) chooseLinks(draw *Stream, f *Fault) {
	if f.Kind == Isolate {
		f.Nodes = Nodes(s.Targets.nth(int(draw.Below(uint64(s.Targets.Len())))))
		f.Peers = s.Targets &^ f.Nodes
		return
	}
	if f.Kind != Block && draw.Below(4) == 0 {
		f.Nodes, f.Peers = s.Targets, s.Targets
		return
	}
	for f.Nodes == 0 || f.Nodes == s.Targets {
		f.Nodes = s.Targets & NodeSet(draw.Uint64())
	}
	f.Peers = s.Targets &^ f.Nodes
	if draw.Below(2) == 0 { // towards one node only
		f.Peers = Nodes(f.Peers.nth(int(draw.Below(uint64(f.Peers.Len())))))
	}
}

// chooseNodes picks the nodes that a fault affects: usually one, sometimes two. A clock fault (Skew or Jump) may affect
// many.
func (s Swarm) chooseNodes(draw *Stream, kind FaultKind) NodeSet {
	var set NodeSet
	count := uint64(1)
	if draw.Below(4) == 0 {
		count = 2
	}
	if (kind == Skew || kind == Jump) && draw.Below(4) == 0 {
		count += draw.Below(uint64(s.Targets.Len()))
	}
	for range count {
		set |= Nodes(s.Targets.nth(int(draw.Below(uint64(s.Targets.Len())))))
	}
	return set
}
