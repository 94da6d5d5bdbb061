package checker

// findLostUpdates finds two clients that read the same version of a key and then both wrote the key: in
// one transaction, or with their next operation.
func (g *causalGraph) findLostUpdates() []Anomaly {
	if g.invalidRead != nil || len(g.cycles) > 0 {
		return nil
	}
	type update struct{ read, write int32 }
	first := make(map[[2]int32]update) // by key and source
	lost := Anomaly{Name: "lost-update"}
	for n := range g.nodeCount() {
		reader := n
		if g.next == nil && len(g.incomingDependencies(n)) == 0 && g.before[n] != None && g.wrote[g.before[n]] == 0 {
			reader = g.before[n]
		}
		for _, l := range g.incomingDependencies(reader) {
			if g.wrote[n] == 0 || l.kind != linkReadsFrom || g.hasFlag(l.operation, flagList) ||
				!g.writesKey(n, l.key) {
				continue
			}
			this, version := update{l.operation, g.lastWriteOfKey(n, l.key)}, [2]int32{l.key, l.from}
			other, known := first[version]
			if !known {
				first[version] = this
			} else if g.session[g.transaction[other.read]] != g.sessionOf(n) {
				if lost.Count++; lost.Count == 1 {
					lost.Witness = []int{int(other.read), int(other.write), int(this.read), int(this.write)}
				}
			}
		}
	}
	if lost.Count == 0 {
		return nil
	}
	s := newOperationFormatter(g.history, nil)
	lost.Story = lost.Name + ": two sessions changed " + truncateText(g.history.Operations[lost.Witness[0]].Key) +
		" on the basis of the same version, so one change is lost:"
	for i := 0; i < len(lost.Witness); i += 2 {
		read, write := lost.Witness[i], lost.Witness[i+1]
		lost.Story += "\n  session " + s.sessionName(read) + " " + s.describeOperation(read) + s.locationSuffix(read)
		if write != read {
			lost.Story += " and " + s.describeOperation(write) + s.locationSuffix(write)
		}
	}
	lost.Witness = sortedUniqueOperations(lost.Witness)
	return []Anomaly{lost}
}
