package races

// Report describes a data race.
type Report struct {
	Address     uint32
	Now, Before Access
}

// Access is one of the two accesses of a race.
type Access struct {
	Writes, Atomic bool
	Stack          []uint64 // PCs, innermost first
	Goroutine      uint64   // goroutine ID; zero for the runtime itself, which runs timers
	Over           bool     // the goroutine has ended
	Created        []uint64 // stack of the goroutine's creation
}

// EncodeAsWords encodes the report in at most maxWords 64-bit words, for the simulated process to print. See
// std/race-report.go.txt in package wasmbuild.
func (r *Report) EncodeAsWords(maxWords int) []uint64 {
	words, most := []uint64{uint64(r.Address)}, (maxWords-11)/4
	for _, a := range []Access{r.Now, r.Before} {
		words = append(words, boolToUint(a.Writes)|boolToUint(a.Atomic)<<1, a.Goroutine, boolToUint(a.Over))
		for _, places := range [][]uint64{a.Stack, a.Created} {
			places = places[:min(len(places), most)]
			words = append(append(words, uint64(len(places))), places...)
		}
	}
	return words
}

func boolToUint(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// NextRace returns the next race that has not been returned yet.
func (d *Detector) NextRace() (r Report, found bool) {
	if len(d.found) == 0 {
		return r, false
	}
	r, d.found = d.found[0], d.found[1:]
	return r, true
}

// recordRace records a race, unless one was already reported for the same pair of PCs or the same word.
func (d *Detector) recordRace(at uint32, now, before *wordAccess) {
	places := [2]uint64{d.stacks.all[now.stack].pc, d.stacks.all[before.stack].pc}
	memory := [2]uint64{uint64(at / wordSize)}
	if d.reported[places] || d.reported[memory] {
		return
	}
	if d.reported == nil {
		d.reported = map[[2]uint64]bool{}
	}
	d.reported[places], d.reported[memory] = true, true
	d.found = append(d.found, Report{Address: at, Now: d.describeAccess(now), Before: d.describeAccess(before)})
}

func (d *Detector) describeAccess(a *wordAccess) Access {
	t := d.slots[a.slot].ownerAt(a.epoch)
	return Access{
		Writes: a.kind&writeFlag != 0, Atomic: a.kind&atomicFlag != 0, Stack: d.stacks.programCounters(a.stack),
		Goroutine: t.goroutineID, Over: t.ended, Created: d.stacks.programCounters(t.creationStack),
	}
}
