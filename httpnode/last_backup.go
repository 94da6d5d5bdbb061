package httpnode

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node cannot know whether a snapshot that it has sent was stored. The client therefore reports the backup once it has
// read it back, and the configuration keeps its time.

const (
	backupReportTimeout  = 10 * time.Second
	backupReportInterval = 100 * time.Millisecond // between proposals
	maxBackupClockLead   = time.Minute            // a backup that is further in the future was dated by a wrong clock
)

// clusterTime returns the time of this node's clock or, if that is wrong, the time of the majority.
func (s *statsSnapshot) clusterTime() time.Time { return time.Now().Add(-s.ClockError).UTC() }

// lastBackup returns the time of the last reported backup and its age in seconds, or zeros if there is none.
func (s *statsSnapshot) lastBackup() (taken time.Time, age int64) {
	if s.configuration == nil || s.configuration.LastBackup == 0 {
		return time.Time{}, 0
	}
	taken = time.UnixMilli(s.configuration.LastBackup.Millis()).UTC()
	return taken, int64(s.clusterTime().Sub(taken) / time.Second)
}

func (s *statsSnapshot) backupAgeOrNaN() float64 {
	taken, age := s.lastBackup()
	if taken.IsZero() {
		return math.NaN()
	}
	return float64(age)
}

// backupReporter serves one report at a time. Every member syncs each new configuration, so clients that may only read
// must not be able to flood the log.
type backupReporter struct {
	*clientAPI
	turn chan struct{} // a semaphore
}

func newBackupReporter(a *clientAPI) backupReporter { return backupReporter{a, make(chan struct{}, 1)} }

// serveBackupReport responds once the configuration has the reported time, or that of a newer backup.
func (a backupReporter) serveBackupReport(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	stats := a.engine.snapshotStats()
	latest := stats.clusterTime().Add(maxBackupClockLead)
	taken, ok := a.readBackupTime(w, r, latest)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), backupReportTimeout)
	defer cancel()
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		var last hlc.Time
		if c := a.engine.currentConfiguration(); c != nil {
			last = c.LastBackup
		}
		if last >= taken && last.Millis() <= latest.UnixMilli() {
			writeSuccess(w, "Backup recorded successfully", nil)
			return
		}
		entry := view.AppendEntry(nil, view.BackedUp{Time: taken, Instead: last})
		isProposed := a.submitClusterChange(w, r, core.Request{Op: wire.OpBackedUp, Value: entry})
		time.Sleep(backupReportInterval) // even if the client has gone
		if !isProposed {
			return
		}
	}
	writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, unknownChangeMessage)
}

// readBackupTime parses the body {"time":"…"}. If that is invalid, it writes the error response and returns false.
func (a *clientAPI) readBackupTime(w http.ResponseWriter, r *http.Request, latest time.Time) (hlc.Time, bool) {
	const maxBody = 1 << 10
	field, ok := a.readBodyField(w, r, maxBody, "time")
	if !ok {
		return 0, false
	}
	var taken time.Time
	if taken.UnmarshalJSON(field.text) != nil || taken.UnixMilli() <= 0 || taken.After(latest) {
		const format = "The time of a backup must be in RFC 3339 format, and between 1970 and %s; got %.40q"
		writeError(w, r, http.StatusBadRequest, fmt.Sprintf(format, latest.Format(time.RFC3339), field.text))
		return 0, false
	}
	return hlc.At(taken.UnixMilli()), true
}
