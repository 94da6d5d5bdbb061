package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// minSnapshotAttempts is how often a snapshot is tried even if that takes longer than bulkRetryTimeout.
const minSnapshotAttempts = 3

var errInterrupted = errors.New("interrupted")

// snapshotRequest describes the download of a consistent snapshot of a cluster.
type snapshotRequest struct {
	env        environment
	client     *retryingClient
	prefix     string
	tempDir    string // "" is the system's default
	allowStale bool   // accept a snapshot that may lack acknowledged writes
}

// snapshot is a downloaded snapshot. It must be closed.
type snapshot struct {
	entrySorter
	header backup.Header
}

// download fetches the snapshot. After a temporary failure it starts over.
func (r snapshotRequest) download(ctx context.Context) (*snapshot, error) {
	deadline, reported := time.Now().Add(bulkRetryTimeout), ""
	for attempt := 1; ; attempt++ {
		s := &snapshot{entrySorter: entrySorter{dir: r.tempDir, limit: sorterMemory}}
		err := r.downloadOnce(ctx, s)
		if err == nil {
			if s.header.Stale != "" {
				fmt.Fprintf(r.env.stderr, "warning: acknowledged writes may be missing: %s\n", s.header.Stale)
			}
			return s, nil
		}
		s.close()
		switch {
		case ctx.Err() != nil:
			return nil, errInterrupted
		case isPermanentError(err), !r.client.hasResponded.Load(), attempt >= minSnapshotAttempts && time.Now().After(deadline):
			return nil, err
		case attempt > 1 && err.Error() != reported: // a single failure is routine
			reported = err.Error()
			fmt.Fprintf(r.env.stderr, "retrying: %s\n", reported)
		}
		select {
		case <-ctx.Done():
		case <-time.After(bulkRetryDelay):
		}
	}
}

func (r snapshotRequest) downloadOnce(ctx context.Context, s *snapshot) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(backupIdleTimeout, cancel)
	defer idle.Stop()
	node, start := r.client.baseURL, time.Now()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, node+"/sequitur/snapshot?prefix="+url.QueryEscape(r.prefix), nil)
	if err != nil {
		return invalidRequestError{err}
	}
	response, err := r.client.client.Transport.RoundTrip(request) // without the client's limit on the total time
	if err != nil {
		return fmt.Errorf("%s did not respond: %s", node, describeNetworkError(err, time.Since(start)))
	}
	defer response.Body.Close()
	r.client.hasResponded.Store(true)
	switch status := response.StatusCode; {
	case status == http.StatusNotFound:
		return invalidRequestError{fmt.Errorf("%s does not serve snapshots; check that it is a node of release 0.5.0 or later", node)}
	case status >= http.StatusInternalServerError:
		return backupResponseError(node, response)
	case status != http.StatusOK:
		return invalidRequestError{backupResponseError(node, response)}
	}
	err = r.readStream(&idleTimeoutReader{response.Body, idle}, s)
	switch reason := response.Trailer.Get(backup.ErrorTrailer); {
	case err == nil:
		return nil
	case reason != "":
		return errors.New(reason)
	case ctx.Err() != nil:
		return fmt.Errorf("%s sent no data for %v", node, backupIdleTimeout)
	case errors.Is(err, backup.ErrDamaged):
		return fmt.Errorf("%s sent an incomplete snapshot", node)
	case errors.Is(err, backup.ErrForeign), errors.Is(err, backup.ErrNewer):
		return invalidRequestError{fmt.Errorf("%s sent an invalid snapshot: %w", node, err)}
	}
	return err
}

// readStream adds the entries of a backup.ScopeStream to s.
func (r snapshotRequest) readStream(body io.Reader, s *snapshot) error {
	reader, err := backup.NewReader(body)
	if err != nil {
		return err
	}
	if s.header = reader.Header; s.header.Stale != "" && !r.allowStale {
		return fmt.Errorf("%s; pass --allow-stale to accept a backup that may lack acknowledged writes", s.header.Stale)
	}
	bar := newProgressBar(r.env, "reading the cluster", s.header.Expected)
	defer bar.finish()
	for {
		e, err := reader.Next()
		if errors.Is(err, io.EOF) {
			s.header.Expected = reader.Summary.Keys
			return nil
		} else if err != nil {
			return err
		}
		s.header.Clock = max(s.header.Clock, uint64(e.Time))
		if err := s.add(e); err != nil {
			return invalidRequestError{err}
		}
		bar.increment()
	}
}

// writeKeys calls write for each key in byte order, shows the progress, and returns the number of keys.
func (s *snapshot) writeKeys(ctx context.Context, env environment, write func(*core.BackupEntry) error) (keys uint64, err error) {
	bar := newProgressBar(env, "writing", s.header.Expected)
	defer bar.finish()
	err = s.forEach(func(e *core.BackupEntry) error {
		if ctx.Err() != nil {
			return errInterrupted
		}
		keys++
		bar.increment()
		return write(e)
	})
	return keys, err
}

// writeBackup downloads the snapshot, and writes it to file as a backup of the cluster.
func (r snapshotRequest) writeBackup(ctx context.Context, file io.Writer) (*backupFileReport, error) {
	defer r.client.close()
	s, err := r.download(ctx)
	if err != nil {
		return nil, fmt.Errorf("no backup was made: %w", err)
	}
	defer s.close()
	report := &backupFileReport{Header: s.header}
	report.Scope = backup.ScopeCluster
	w, err := backup.NewWriter(file, report.Header)
	if err != nil {
		return nil, err
	}
	if report.Keys, err = s.writeKeys(ctx, r.env, w.Add); err != nil {
		return nil, err
	}
	return report, w.Close()
}
