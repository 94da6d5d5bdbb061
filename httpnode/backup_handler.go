package httpnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// snapshotter is a Log that can provide a consistent snapshot of its records, for a backup, while the node keeps
// writing. See disk.Log.Snapshot.
type snapshotter interface {
	Snapshot(ctx context.Context, begin func(core.Position) error, record func(core.Record) error) error
}

// backupWriteTimeout is how long a client may take to read one block of a backup. The backup as a whole has no time
// limit.
const backupWriteTimeout = time.Minute

// backupHandler streams the node's on-disk data.
type backupHandler struct {
	node *Node
	busy *clientSemaphore
}

// serveBackup sends a backup of the node's data. It does so whenever the log is readable, even if the node no longer
// serves other requests, because such a node may hold the only copy of some keys. If the backup fails before its
// summary is written, serveBackup aborts the connection so that the client notices.
func (b *backupHandler) serveBackup(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	log, ok := b.node.config.Log.(snapshotter)
	if !ok {
		writeError(w, r, http.StatusConflict, "This node runs in memory; take the backup from a node with a data directory")
		return
	}
	if err := b.node.engine.err(); err != nil {
		rejectWhileNotRunning(w, r, err)
		return
	}
	s := b.node.engine.snapshotStats()
	c := s.configuration
	if c == nil && s.Keys+s.Tombstones+s.ToRestore == 0 {
		// An empty backup would pass for the data of a missing volume.
		writeUnavailable(w, r, "This node has no data, and belongs to no cluster; kvnode status shows why")
		return
	}
	if c != nil && c.IsProxy(c.MemberOf(s.life)) {
		writeUnavailable(w, r, "This node is running without its volume; kvnode status shows the remedy")
		return
	}
	if s.Unreadable > 0 { // an aborted backup cannot give the reason
		writeUnavailable(w, r, "This node cannot read the value of "+words.Counted(s.Unreadable, "key")+"; kvnode status shows the remedy")
		return
	}
	leave, ok := b.busy.tryAcquire(r)
	if !ok {
		writeUnavailable(w, r, "Another backup of this node is in progress; try again later")
		return
	}
	defer leave()
	ctx, done := b.node.guard.ContextWhileAuthorized(r, auth.Read, "")
	defer done()
	var writer *backup.Writer
	scanner := core.BackupScanner{Emit: func(entry *core.BackupEntry) error { return writer.Add(entry) }}
	err := log.Snapshot(ctx, func(position core.Position) (err error) {
		header := b.backupHeader(position)
		w.Header()["Content-Type"] = []string{"application/octet-stream"}
		setNoStore(w)
		writer, err = backup.NewWriter(&deadlineWriter{w, http.NewResponseController(w)}, header)
		return err
	}, scanner.Add)
	if err == nil {
		err = scanner.Finish()
	}
	if err == nil {
		err = writer.Close()
	}
	switch {
	case err == nil:
	case writer == nil:
		writeUnavailable(w, r, errorTextForClient(err))
	default:
		if !errors.Is(err, context.Canceled) {
			b.node.logger.Warn("backup aborted", "error", err, "remote", r.RemoteAddr)
		}
		panic(http.ErrAbortHandler) // after the header is sent, only an abort can signal a failure
	}
}

// backupHeader returns the backup header, which identifies the node and the log position.
func (b *backupHandler) backupHeader(position core.Position) backup.Header {
	s := b.node.engine.snapshotStats()
	header := backup.Header{
		Address: b.node.Address(), Epoch: s.epoch, Position: uint64(position), Time: time.Now().UTC().Truncate(time.Millisecond),
		Expected:    s.Keys + s.Tombstones + s.ToRestore - s.Restored,
		Protections: strings.Join(b.node.required, " "),
	}
	// A node without a cluster may have guarded imports.
	header.WithGuards = s.configuration == nil || s.configuration.Enables(release.Guards)
	if s.cluster != 0 {
		header.Cluster = fmt.Sprintf("%016x", uint64(s.cluster))
	}
	if s.shard != 0 {
		header.Shard = strconv.FormatUint(uint64(s.shard), 10)
	}
	return header
}

// deadlineWriter extends the write deadline on every Write, so a response may take any time as long as it makes
// progress.
type deadlineWriter struct {
	http.ResponseWriter
	controller *http.ResponseController
}

func (w *deadlineWriter) Write(text []byte) (int, error) {
	if err := w.controller.SetWriteDeadline(time.Now().Add(backupWriteTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return w.ResponseWriter.Write(text)
}
