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

// The retries of a snapshot.
const (
	snapshotRetryTimeout = 30 * time.Second
	snapshotRetryDelay   = 250 * time.Millisecond
	minSnapshotAttempts  = 3 // even if they take longer than snapshotRetryTimeout
)

var errInterrupted = errors.New("interrupted")

// snapshotRequest describes the download of a consistent snapshot of a cluster.
type snapshotRequest struct {
	env         environment
	web         *http.Client
	nodes       []string // base URLs, which the attempts use in turn
	prefix      string
	ifStale     string // advice with which to reject a snapshot that may lack acknowledged writes; "" accepts it
	withRecords bool   // request the idempotency records too
	reached     bool   // a node has responded, so a failure may be temporary
}

// isPermanentError reports whether err would recur if the request were retried.
func isPermanentError(err error) bool { return errors.As(err, new(invalidRequestError)) }

// isTemporaryStatus reports whether a retry may succeed after a node or a proxy has returned this HTTP status.
func isTemporaryStatus(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}

// download passes the snapshot to sink as it arrives. After a temporary failure it starts over.
func (r *snapshotRequest) download(ctx context.Context, sink entrySink) error {
	defer r.web.CloseIdleConnections()
	deadline := time.Now().Add(snapshotRetryTimeout)
	reported := map[string]string{} // the last message about each node
	for attempt := 1; ; attempt++ {
		node := r.nodes[(attempt-1)%len(r.nodes)]
		err := r.downloadOnce(ctx, node, sink)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return errInterrupted
		case isPermanentError(err), !r.reached, attempt >= minSnapshotAttempts && time.Now().After(deadline):
			return err
		case attempt > 1 && err.Error() != reported[node]: // a single failure is routine
			reported[node] = err.Error()
			fmt.Fprintf(r.env.stderr, "retrying: %s\n", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(snapshotRetryDelay):
		}
	}
}

func (r *snapshotRequest) downloadOnce(ctx context.Context, node string, sink entrySink) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(backupIdleTimeout, cancel)
	defer idle.Stop()
	start := time.Now()
	path := "/sequitur/snapshot?prefix=" + url.QueryEscape(r.prefix)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, node+path, nil)
	if err != nil {
		return invalidRequestError{err}
	}
	if r.withRecords {
		request.Header.Set("Prefer", backup.PreferRecords)
	}
	response, err := r.web.Do(request)
	if err != nil {
		return fmt.Errorf("%s did not respond: %s", node, describeNetworkError(err, time.Since(start)))
	}
	defer response.Body.Close()
	r.reached = true
	switch status := response.StatusCode; {
	case isTemporaryStatus(status):
		return backupResponseError(node, response)
	case status != http.StatusOK:
		return invalidRequestError{backupResponseError(node, response)}
	}
	err = r.readStream(&idleTimeoutReader{response.Body, idle}, sink)
	switch reason := response.Trailer.Get(backup.ErrorTrailer); {
	case err == nil, isPermanentError(err):
		return err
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

// readStream passes one attempt at a snapshot to sink. Errors of the sink are permanent.
func (r *snapshotRequest) readStream(body io.Reader, sink entrySink) error {
	reader, err := backup.NewReader(body)
	if err != nil {
		return err
	}
	if stale := reader.Header.Stale; stale != "" && r.ifStale != "" {
		return fmt.Errorf("%s; %s to accept that acknowledged writes may be missing", stale, r.ifStale)
	}
	if err := sink.begin(reader.Header); err != nil {
		return invalidRequestError{err}
	}
	bar := newProgressBar(r.env, "reading the cluster", reader.Header.Expected)
	e, err := reader.NextWithRecords()
	for ; err == nil; e, err = reader.NextWithRecords() {
		if err = sink.add(e); err != nil {
			err = invalidRequestError{err}
			break
		}
		if !e.IsIdempotencyRecord() {
			bar.increment()
		}
	}
	bar.finish()
	if !errors.Is(err, io.EOF) {
		return err
	}
	warnIfStale(r.env, reader.Header)
	return nil
}

func warnIfStale(env environment, header backup.Header) {
	if header.Stale != "" {
		fmt.Fprintf(env.stderr, "warning: acknowledged writes may be missing: %s\n", printableText(header.Stale))
	}
}

// writeBackup writes the snapshot to out as it arrives.
func (r *snapshotRequest) writeBackup(ctx context.Context, out io.Writer) (*backupFileReport, error) {
	sink := &backupSink{out: out}
	r.withRecords = true
	if err := r.download(ctx, sink); err != nil {
		return nil, fmt.Errorf("no backup was made: %w", err)
	}
	return &sink.report, sink.writer.Close()
}

// backupSink writes a backup of the cluster.
type backupSink struct {
	out    io.Writer
	writer *backup.Writer
	report backupFileReport
}

func (s *backupSink) begin(header backup.Header) (err error) {
	hadRecords := s.report.WithRecords
	s.report = backupFileReport{Header: header}
	if file, ok := s.out.(partialFile); ok {
		if err := file.clear(); err != nil {
			return err
		}
	} else if s.writer != nil {
		s.report.WithRecords = hadRecords // the format is already written
		return s.writer.Restart(header)
	}
	s.writer, err = backup.NewWriter(s.out, header)
	return err
}

func (s *backupSink) add(e core.BackupEntry) error {
	if e.IsIdempotencyRecord() && !s.report.WithRecords {
		return nil
	}
	s.report.Count(&e)
	return s.writer.Add(&e)
}
