//go:build docker

package dockertest

import (
	"context"
	"net/http"

	"github.com/sequitur-kv/sequitur/internal/apitest"
)

// newClient returns a client without keep-alives, because a connection could outlive the network that it used.
func newClient(ctx context.Context) apitest.Client {
	return apitest.NewClient(ctx, &http.Transport{DisableKeepAlives: true})
}
