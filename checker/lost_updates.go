package checker

// findLostUpdates returns the lost updates of registers, without the cost of a search for other anomalies.
func findLostUpdates(index *historyIndex) []Anomaly {
	x := anomalyFinder{historyIndex: index, ops: index.history.Operations}
	x.applyGuess(nil)
	x.findUpdates(make([]bool, len(x.keys)))
	x.addNonCycleAnomalies()
	return x.found
}

// registerUpdate is a read of a register, and the write with which the same transaction replaced the version that it read.
type registerUpdate struct{ read, write int32 }

// findUpdates returns the first update of each version, by key and write. Each further one is a lost update.
func (x *anomalyFinder) findUpdates(isList []bool) map[[2]int32]registerUpdate {
	updates := make(map[[2]int32]registerUpdate)
	written := filledWithNone(len(x.keys)) // by key: the latest write that is not yet part of an update
	for t := range int32(len(x.head)) {
		if !x.tookEffect(t) {
			continue
		}
		for i := range x.operationsOf(t) {
			if x.isLastWrite(i) && !isList[x.key[i]] {
				written[x.key[i]] = i
			}
		}
		for _, l := range x.dependenciesOf(t) {
			write, version := written[l.key], [2]int32{l.key, l.origin}
			if l.kind != linkReadsFrom || write == None || x.transaction[write] != t || x.isFutureRead(l) {
				continue
			}
			written[l.key] = None
			if first, known := updates[version]; known {
				x.countAnomaly(anomalyLost, func(explainer *anomalyExplainer) {
					explainer.explainLostUpdate(int(first.read), int(first.write), int(l.operation), int(write))
				})
			} else {
				updates[version] = registerUpdate{l.operation, write}
			}
		}
	}
	return updates
}
