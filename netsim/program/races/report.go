package races

// Report is a race.
type Report struct {
	Address     uint32
	Now, Before Access
}

// Access is one that races with another one.
type Access struct {
	Writes, Atomic bool
	Stack          []uint64 // places in the program, the innermost one first
	Goroutine      uint64   // its number; zero: the runtime itself, which runs timers
	Over           bool     // the goroutine is
	Created        []uint64 // where it was
}

// Words is the race as a process reads it, see std/race-report.go.txt of package compile. There is room for so many.
func (r *Report) Words(room int) []uint64 {
	words, most := []uint64{uint64(r.Address)}, (room-11)/4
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

// Next returns a race that was not returned yet.
func (d *Detector) Next() (r Report, found bool) {
	if len(d.found) == 0 {
		return r, false
	}
	r, d.found = d.found[0], d.found[1:]
	return r, true
}

// report notes a race, unless there was one between the same places, or about the same memory.
func (d *Detector) report(at uint32, now, before *access) {
	places := [2]uint64{d.stacks.all[now.stack].place, d.stacks.all[before.stack].place}
	memory := [2]uint64{uint64(at / wordSize)}
	if d.reported[places] || d.reported[memory] {
		return
	}
	if d.reported == nil {
		d.reported = map[[2]uint64]bool{}
	}
	d.reported[places], d.reported[memory] = true, true
	d.found = append(d.found, Report{Address: at, Now: d.access(now), Before: d.access(before)})
}

func (d *Detector) access(a *access) Access {
	t := d.slots[a.slot].at(a.epoch)
	return Access{
		Writes: a.kind&writes != 0, Atomic: a.kind&atomic != 0, Stack: d.stacks.places(a.stack),
		Goroutine: t.number, Over: t.ended, Created: d.stacks.places(t.created),
	}
}
