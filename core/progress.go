package core

import "time"

// TransferProgress describes the long state transfers that a node is receiving. It is zero if there are none.
type TransferProgress struct {
	Slots     int           // slots to transfer
	SlotsDone int           // those that are complete
	Bytes     uint64        // received so far
	Left      time.Duration // estimated time until the end; zero if unknown
}

// restoreRateWindow is the least time over which the rate of a restore is averaged, once it has run that long.
const restoreRateWindow = 5 * time.Second

// restoreEstimator estimates the time until the end of a restore from its recent rate.
type restoreEstimator struct {
	older, newer restoreSample // the rate is measured from older
	left         time.Duration // zero if unknown
}

// restoreSample is the number of imports that remained at some time.
type restoreSample struct {
	at        time.Duration
	remaining uint64
}

// observe updates the estimate. It is called once in each heartbeat interval.
func (e *restoreEstimator) observe(now time.Duration, remaining uint64) {
	sample := restoreSample{now, remaining}
	if remaining == 0 || remaining >= e.older.remaining { // it has not begun, has stalled, or is over
		*e = restoreEstimator{older: sample, newer: sample}
		return
	}
	elapsed := uint64((now - e.older.at).Milliseconds())
	e.left = time.Duration(elapsed*remaining/(e.older.remaining-remaining)) * time.Millisecond
	if now-e.newer.at >= restoreRateWindow {
		e.older, e.newer = e.newer, sample
	}
}
