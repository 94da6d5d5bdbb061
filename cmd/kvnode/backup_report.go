package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// reportBackup notifies a cluster that its backup was stored and read back. It tries the base URLs in turn.
func reportBackup(ctx context.Context, web *http.Client, nodes []string, header backup.Header) (err error) {
	defer web.CloseIdleConnections()
	switch {
	case header.Scope != backup.ScopeCluster:
		return errors.New("it is the backup of one node")
	case header.Stale != "":
		return errors.New("it may lack acknowledged writes")
	}
	for _, node := range nodes {
		if err = reportBackupTo(ctx, web, node, header); err == nil {
			break
		}
	}
	return err
}

func reportBackupTo(ctx context.Context, web *http.Client, node string, header backup.Header) error {
	ctx, cancel := context.WithTimeout(ctx, backupIdleTimeout)
	defer cancel()
	body := fmt.Sprintf(`{"time":%q}`, header.Time.Format(time.RFC3339Nano))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, node+"/sequitur/backup", strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Sequitur-Cluster", header.Cluster)
	start := time.Now()
	response, err := web.Do(request)
	if err != nil {
		return fmt.Errorf("%s did not respond: %s", node, describeNetworkError(err, time.Since(start)))
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // without it, the error names the status
	return rejectionError(node, response.StatusCode, text)
}
