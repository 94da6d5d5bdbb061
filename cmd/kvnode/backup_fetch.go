package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// backupIdleTimeout is how long a backup may go without receiving data.
const backupIdleTimeout = 30 * time.Second

// fetchBackup downloads the backup of the node at address to file, and validates the data as it arrives.
func fetchBackup(parent context.Context, env environment, nc *nodeClient, address string, file io.Writer) (*backupFileReport, error) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	idle := time.AfterFunc(backupIdleTimeout, cancel)
	defer idle.Stop()
	start := time.Now()
	failed := func(err error) error {
		switch {
		case parent.Err() != nil:
			return fmt.Errorf("interrupted: no backup of %s was made", address)
		case ctx.Err() != nil:
			return fmt.Errorf("the backup from %s stalled: no data for %v", address, backupIdleTimeout)
		case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrForeign), errors.Is(err, backup.ErrNewer):
			return fmt.Errorf("%s sent an invalid backup: %w", address, err)
		}
		return fmt.Errorf("cannot get a backup from %s: %s", address, describeNetworkError(err, time.Since(start)))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, nc.baseURL(address)+"/sequitur/backup", nil)
	if err != nil {
		return nil, err
	}
	response, err := nc.newHTTPClient(&http.Transport{DisableKeepAlives: true}).Do(request)
	if err != nil {
		return nil, failed(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, backupResponseError(address, response)
	}
	reader, err := backup.NewReader(io.TeeReader(&idleTimeoutReader{response.Body, idle}, file))
	if err != nil {
		return nil, failed(err)
	}
	bar := newProgressBar(env, "reading "+address, reader.Header.Expected)
	defer bar.finish()
	for {
		if _, err := reader.Next(); errors.Is(err, io.EOF) {
			return &backupFileReport{Header: reader.Header, Summary: reader.Summary}, nil
		} else if err != nil {
			return nil, failed(err)
		}
		bar.increment()
	}
}

// backupResponseError returns the error for a backup response whose status is not 200.
func backupResponseError(address string, response *http.Response) error {
	if to := response.Header.Get("Location"); to != "" && response.StatusCode/100 == 3 {
		return fmt.Errorf("%s redirects to %.100q, which a node never does; use the node's own address", address, to)
	}
	var refusal struct{ Error string }
	text, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err != nil || json.Unmarshal(text, &refusal) != nil || refusal.Error == "" {
		return fmt.Errorf("%s returned HTTP status %d instead of a backup; check that it is a node of a compatible release", address, response.StatusCode)
	}
	reason, _ := explainAccessDenial(response.StatusCode, refusal.Error)
	return fmt.Errorf("%s rejected the request: %s", address, reason)
}

// idleTimeoutReader runs timer during each read, so that it fires if the download stalls, but not if the output does.
type idleTimeoutReader struct {
	io.Reader
	timer *time.Timer
}

func (r *idleTimeoutReader) Read(p []byte) (int, error) {
	r.timer.Reset(backupIdleTimeout)
	defer r.timer.Stop()
	return r.Reader.Read(p)
}
