package door

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Entry is what a client has asked for, and how that ended.
type Entry struct {
	Client, Method, Path, Remote string
	Status                       int // of the answer; 0: it was broken off
}

// auditFile is the file that has a path now, so that it can be rotated without a word to the node.
type auditFile struct {
	path string
	mu   sync.Mutex
	file *os.File
}

// openAudit opens the file of the audit log, and makes it if need be; nil if there is none.
func openAudit(path string) (*auditFile, error) {
	if path == "" {
		return nil, nil
	}
	a := &auditFile{path: path}
	return a, a.reopen()
}

// reopen opens the file at the path, unless that one is open.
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

// write appends a record, and tells whether the file is another one than before.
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

// Audit writes an entry to the audit log, or to that of the node if there is none, or it cannot be written.
func (d *Door) Audit(logger *slog.Logger, node string, e *Entry) {
	attributes := []slog.Attr{
		slog.String("client", e.Client), slog.String("method", e.Method), slog.String("path", e.Path), slog.Int("status", e.Status), slog.String("remote", e.Remote),
	}
	if d.audit != nil {
		record := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
		record.AddAttrs(append(attributes, slog.String("node", node))...)
		rotated, err := d.audit.write(record)
		if err == nil {
			if rotated { // so the removal of a file leaves a trace
				logger.LogAttrs(context.Background(), slog.LevelInfo, "the audit log goes on in a new file, with this entry", attributes...)
			}
			return
		}
		logger.Error("the audit log cannot be written", "error", err)
	}
	logger.LogAttrs(context.Background(), slog.LevelInfo, "audit", attributes...)
}
