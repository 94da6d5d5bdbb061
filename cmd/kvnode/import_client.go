package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

const importUploadRate = 10 << 10 // bytes per second; the time to send a value at this rate is added to --timeout

// importClient writes the entries of an import to the cluster. It is safe for concurrent use.
type importClient struct {
	store   *client.Store
	web     *http.Client
	url     string
	timeout time.Duration
	clock   clusterClock
}

// newImportClient returns a client for the cluster of the node at url.
func newImportClient(web *http.Client, url string, consistency client.Consistency, timeout time.Duration) (*importClient, error) {
	store, err := client.New(client.Config{
		Nodes:       []string{url},
		Transport:   web.Transport,
		Patience:    max(timeout, 24*time.Hour), // write sets the deadline of each call
		Consistency: consistency,
	})
	if err != nil {
		return nil, usageError{err}
	}
	return &importClient{store: store, web: web, url: url, timeout: timeout}, nil
}

// readClock sets w.clock. It fails at once if nothing responds at the URL, which the client would retry until it times
// out. It must not run concurrently with write.
func (w *importClient) readClock(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	response, body, err := sendRequest(ctx, w.web, http.MethodGet, w.url+"/sequitur/nodes", "", "", 16<<20)
	if err != nil {
		return fmt.Errorf("%s %w", w.url, err)
	}
	clock, ok := newClusterClock(response.Header)
	if !ok {
		return fmt.Errorf("cannot read the cluster's time: %w", rejectionError(w.url, response.StatusCode, body))
	}
	w.clock = clock
	return nil
}

// write imports or previews an entry in the session of ctx.
//
// The error is an invalidRequestError if the cluster rejects only this entry.
func (w *importClient) write(ctx context.Context, e importEntry, mode importMode) (importEffect, error) {
	upload := time.Duration(len(e.Value)) * time.Second / importUploadRate
	ctx, cancel := context.WithTimeout(ctx, w.timeout+upload)
	defer cancel()
	effect, err := w.apply(ctx, &e, mode)
	if err != nil {
		return effectNone, w.explain(err)
	}
	return effect, nil
}

// accessDeniedError means that the client's credentials were rejected, so every other request would fail too.
type accessDeniedError struct{ error }

// explain converts the client's error for a rejected write.
func (w *importClient) explain(err error) error {
	failure, ok := errors.AsType[*client.Error](err)
	if !ok || failure.Code != client.Invalid && failure.Code != client.Denied {
		return err
	}
	reason := failure.Reason
	if strings.HasPrefix(reason, "unexpected HTTP status") {
		reason += "; check that " + cmp.Or(failure.Node, w.url) + " is a node"
	}
	reason, needsCredentials := explainAccessDenial(0, reason)
	if needsCredentials || rejectsSecret(reason) {
		return accessDeniedError{errors.New(reason)}
	}
	return invalidRequestError{errors.New(reason)}
}

// rejectsSecret reports whether reason is the rejection of the secret by a node or a proxy.
func rejectsSecret(reason string) bool {
	return strings.HasPrefix(reason, "Unknown client secret") || strings.HasPrefix(reason, "unexpected HTTP status 401")
}
