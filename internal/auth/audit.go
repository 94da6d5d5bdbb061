package auth

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"
)

// AuditEntry is an audit log entry: a client's request and its result.
type AuditEntry struct {
	Client, Method, Path, Remote string
	Prefix                       string // of the requested keys; "" for all keys, or none
	Status                       int    // of the response; 0 if it was aborted
}

// auditFile always writes to the file that is currently at path, so that the log can be rotated without signaling the
// node.
type auditFile struct {
	path string
	mu   sync.Mutex
	file *os.File
}

// openAuditFile opens or creates the audit log. It returns nil if path is empty.
func openAuditFile(path string) (*auditFile, error) {
	if path == "" {
		return nil, nil
	}
	a := &auditFile{path: path}
	return a, a.reopen()
}

// reopen opens the file at a.path, unless that file is already open.
func (a *auditFile) reopen() (err error) {
	if a.file != nil {
		named, errNamed := os.Stat(a.path)
		open, errOpen := a.file.Stat()
		if errNamed == nil && errOpen == nil && os.SameFile(named, open) {
			return nil
		}
		a.file.Close()
	}
	a.file, err = os.OpenFile(a.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	return err
}

// write appends a record and reports whether the file was rotated since the last write.
func (a *auditFile) write(record slog.Record) (rotated bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.file
	if err := a.reopen(); err != nil {
		return false, err
	}
	return a.file != before, slog.NewJSONHandler(a.file, nil).Handle(context.Background(), record)
}

func (a *auditFile) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.file.Close()
}

// WriteAuditEntry writes an entry to the audit log. It falls back to logger if there is no audit file or the write
// fails.
func (g *Guard) WriteAuditEntry(logger *slog.Logger, node string, e *AuditEntry) {
	attributes := []slog.Attr{
		slog.String("client", e.Client), slog.String("method", e.Method), slog.String("path", e.Path), slog.Int("status", e.Status), slog.String("remote", e.Remote),
	}
	if e.Prefix != "" {
		attributes = append(attributes, slog.String("prefix", e.Prefix))
	}
	if g.audit != nil {
		record := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
		record.AddAttrs(append(attributes, slog.String("node", node))...)
		rotated, err := g.audit.write(record)
		if err == nil {
			if rotated { // so that deleting the file leaves a trace
				logger.LogAttrs(context.Background(), slog.LevelInfo, "audit log rotated; this is the first entry of the new file", attributes...)
			}
			return
		}
		logger.Error("cannot write the audit log", "error", err)
	}
	logger.LogAttrs(context.Background(), slog.LevelInfo, "audit", attributes...)
}
