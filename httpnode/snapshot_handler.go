package httpnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

const (
	maxConcurrentSnapshots = 4

	// A snapshot of many keys waits for fetch.WatermarkSettleTime. A smaller one is cheap to repeat, so it starts at
	// once, and if it fails, tombstone collection stays paused until the client's retry.
	largeSnapshotKeys  = 200_000
	snapshotRetryGrace = 5 * time.Second
)

// snapshotHandler streams consistent snapshots of the whole cluster, for kvnode backup and kvnode export.
type snapshotHandler struct {
	node *Node
	busy *clientSemaphore
}

func snapshotKeyPrefix(r *http.Request, _ httprouter.Params) string {
	return r.URL.Query().Get("prefix")
}

// serveSnapshot sends the keys under a prefix in the backup format. If it fails after the header, the stream lacks
// its summary, and a trailer gives the reason.
func (h *snapshotHandler) serveSnapshot(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	e := h.node.engine
	prefix := snapshotKeyPrefix(r, params)
	reason := e.notServingReason()
	c := e.currentConfiguration()
	if err := e.checkNoRestore(); err != nil {
		reason = err.Error()
	}
	if reason != "" || c == nil {
		writeUnavailable(w, r, reason)
		return
	}
	leave, ok := h.busy.tryAcquire(r)
	if !ok {
		writeUnavailable(w, r, "Too many backups and exports are in progress at this node; try again later")
		return
	}
	defer leave()
	ctx, done := h.node.guard.ContextWhileAuthorized(r, auth.Read, prefix)
	defer done()
	defer context.AfterFunc(h.node.streams, done)()
	defer e.pauseTombstoneCollection()()

	stats := e.snapshotStats()
	header := backup.Header{
		Scope: backup.ScopeCluster, Cluster: fmt.Sprintf("%016x", uint64(c.Cluster)), Address: h.node.Address(), Epoch: c.Epoch,
		Time: stats.clusterTime().Truncate(time.Millisecond),
		// A record does not name its key, so it needs the permission to read all of them.
		WithRecords: prefix == "" && prefers(r, backup.PreferRecords),
		Protections: strings.Join(h.node.required, " "),
	}
	header.WithGuards = header.WithRecords && c.Enables(release.Guards)
	keys := stats.Keys * uint64(len(c.Shards))
	if prefix == "" { // a client that may read only a prefix must not learn the number of other keys
		header.Expected = keys
	}
	if keys > largeSnapshotKeys && stats.Tombstones > 0 {
		fetch.Sleep(ctx, fetch.WatermarkSettleTime)
	}
	snapshot := clusterSnapshot{engine: e, configuration: c, prefix: prefix, withRecords: header.WithRecords}
	if err := snapshot.runBarriers(ctx); err != nil {
		header.Stale = err.Error()
	}
	header.Clock = uint64(snapshot.start.Clock)

	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Trailer", backup.ErrorTrailer)
	setNoStore(w)
	err := writeSnapshot(ctx, w, header, &snapshot)
	if errors.Is(err, errSnapshotOutdated) {
		time.AfterFunc(snapshotRetryGrace, e.pauseTombstoneCollection())
	}
	if err != nil {
		w.Header().Set(backup.ErrorTrailer, err.Error())
	}
}

func writeSnapshot(ctx context.Context, w http.ResponseWriter, header backup.Header, snapshot *clusterSnapshot) error {
	controller := http.NewResponseController(w)
	writer, err := backup.NewWriter(&deadlineWriter{w, controller}, header)
	if err != nil {
		return err
	}
	var flushed time.Time
	err = snapshot.read(ctx, func(entries []wire.Entry) error {
		for i := range entries {
			if err := writer.Add(new(backupEntryOfChange(&entries[i]))); err != nil {
				return err
			}
		}
		if time.Since(flushed) < time.Second {
			return nil
		}
		flushed = time.Now() // the client must see progress even if few keys have the prefix
		err := writer.Flush()
		_ = controller.Flush() // the next write reports a broken connection
		return err
	})
	if err != nil {
		return err
	}
	return writer.Close()
}

// backupEntryOfChange converts a changed key.
func backupEntryOfChange(e *wire.Entry) core.BackupEntry {
	entry := core.BackupEntry{Key: string(e.Key), Value: e.Value, Deleted: e.Deleted, Time: e.Clock, Guarded: e.Guarded}
	if e.Expires != 0 {
		entry.SetExpiry(e.Expires)
	}
	return entry
}

// pauseTombstoneCollection makes the whole cluster keep new tombstones until resume is called.
func (e *engine) pauseTombstoneCollection() (resume func()) {
	e.snapshots.Add(1)
	return func() { e.snapshots.Add(-1) }
}
