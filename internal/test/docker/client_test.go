//go:build docker

package docker

import (
	"context"
	"net/http"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// newClient returns a client without keep-alives, because a connection could outlive the network that it used.
func newClient(ctx context.Context) api.Client {
	return api.NewClient(ctx, &http.Transport{DisableKeepAlives: true})
}
