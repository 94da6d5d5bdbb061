package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

// backupIdleTimeout is how long a backup may go without receiving data.
const backupIdleTimeout = 30 * time.Second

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
