package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/deepjson"
)

const (
	usageRetryDelay   = 200 * time.Millisecond
	maxUsagePageBytes = 1 << 30
)

// usageListing lists keys for kvnode usage. Unlike the Go client, it sends no tokens, because a full replica may never
// receive the writes that they depend on.
type usageListing struct {
	web     *http.Client
	urls    []string // of the nodes; the first is in use
	timeout time.Duration
	partial bool // a page was only available from replicas that may lack writes
}

type usagePage struct {
	Entries []client.Entry
	Next    string
	Allowed []keylist.Key `json:"allowed-prefixes"` // of a denial
}

// pageRejection is an unsuccessful response.
type pageRejection struct {
	error
	status  int
	allowed []keylist.Key
}

func newUsageListing(ctx context.Context, settings settingSource, timeout time.Duration) (*usageListing, error) {
	nc, urls, err := endpointURLs(settings)
	if err != nil {
		return nil, err
	}
	l := &usageListing{web: nc.newHTTPClient(new(http.Transport)), timeout: timeout}
	_, l.urls, err = findCluster(ctx, l.web, urls, timeout)
	return l, err
}

// forEachReadableKey visits the keys with a prefix in byte order. If the client may read only some of them, it returns
// their prefixes.
func (l *usageListing) forEachReadableKey(ctx context.Context, prefix string, visit func(string, int)) (limitedTo []string, err error) {
	hasBegun := false
	err = l.forEachKey(ctx, prefix, func(key string, valueBytes int) {
		hasBegun = true
		visit(key, valueBytes)
	})
	denial, ok := errors.AsType[*pageRejection](err)
	if !ok || hasBegun {
		return nil, err
	}
	slices.Sort(denial.allowed)
	for _, key := range denial.allowed {
		allowed := string(key)
		isCounted := len(limitedTo) > 0 && strings.HasPrefix(allowed, limitedTo[len(limitedTo)-1])
		if isCounted || !strings.HasPrefix(allowed, prefix) {
			continue
		}
		if err := l.forEachKey(ctx, allowed, visit); err != nil {
			return nil, err
		}
		limitedTo = append(limitedTo, allowed)
	}
	if len(limitedTo) == 0 {
		return nil, denial
	}
	return limitedTo, nil
}

func (l *usageListing) forEachKey(ctx context.Context, prefix string, visit func(key string, valueBytes int)) error {
	for query := "limit=10000&values=true&prefix=" + url.QueryEscape(prefix); query != ""; {
		page, err := l.fetchWithRetries(ctx, query)
		if err != nil {
			return err
		}
		for _, e := range page.Entries {
			visit(e.Key, len(e.Value))
		}
		_, query, _ = strings.Cut(page.Next, "?")
	}
	return nil
}

// fetchWithRetries tries the nodes in turn. It accepts a partial page if a complete one is unavailable.
func (l *usageListing) fetchWithRetries(ctx context.Context, query string) (*usagePage, error) {
	const partial = "&partial=true" // the link to the next page keeps it
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	var failure error
	for {
		page, err := l.fetch(ctx, query)
		rejection, isRejected := errors.AsType[*pageRejection](err)
		if err == nil || isRejected && rejection.status < http.StatusInternalServerError {
			return page, err
		}
		if isRejected && !strings.Contains(query, partial) {
			if page, err := l.fetch(ctx, query+partial); err == nil {
				l.partial = true
				return page, nil
			}
		}
		if ctx.Err() != nil {
			return nil, cmp.Or(failure, err)
		}
		failure = err
		l.urls = append(l.urls[1:], l.urls[0])
		time.Sleep(usageRetryDelay)
	}
}

func (l *usageListing) fetch(ctx context.Context, query string) (*usagePage, error) {
	node := l.urls[0]
	response, text, err := sendRequest(ctx, l.web, http.MethodGet, node+"/key-value-store-keys?"+query, "", "", maxUsagePageBytes)
	if err != nil {
		return nil, fmt.Errorf("%s %w", node, err)
	}
	page := new(usagePage)
	err = deepjson.Unmarshal(text, page)
	if response.StatusCode != http.StatusOK {
		return nil, &pageRejection{rejectionError(node, response.StatusCode, text), response.StatusCode, page.Allowed}
	}
	if err != nil {
		return nil, fmt.Errorf("%s sent a malformed listing: %w", node, err)
	}
	return page, nil
}
