package httpnode

import (
	"compress/gzip"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
)

// maxScrapes limits concurrent scrapes, since each one reads all stats.
const maxScrapes = 4

// metricsHandler serves /metrics. It replaces package promhttp, whose initialization links in middleware that is too
// large for the container image.
type metricsHandler struct {
	source  prometheus.Gatherer
	logger  *slog.Logger
	scrapes chan struct{} // holds an element for each scrape in progress
}

// newMetricsHandler serves the metrics of a node, of its process and of the Go runtime.
func (n *Node) newMetricsHandler() httprouter.Handle {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metricsCollector{n}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return metricsHandler{registry, n.logger, make(chan struct{}, maxScrapes)}.serve
}

// serve responds in the format that the scraper requests. If a collector fails, the response has the remaining
// metrics.
func (h metricsHandler) serve(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	header := w.Header()
	setNoStore(header)
	select {
	case h.scrapes <- struct{}{}:
		defer func() { <-h.scrapes }()
	default:
		http.Error(w, fmt.Sprintf("At most %d scrapes may run at once; retry later.", cap(h.scrapes)), http.StatusServiceUnavailable)
		return
	}
	families, err := h.source.Gather()
	if err != nil {
		h.logger.Warn("cannot collect all metrics", "error", err)
		if len(families) == 0 {
			http.Error(w, "Cannot collect metrics: "+err.Error(), http.StatusInternalServerError)
			return
		}
	}
	format := expfmt.NegotiateAccept(r.Header, expfmt.DefaultAcceptedFormats()...)
	header.Set("Content-Type", string(format))
	header.Add("Vary", "Accept")
	header.Add("Vary", "Accept-Encoding")
	var body io.Writer = w
	if acceptsGzip(r.Header) {
		header.Set("Content-Encoding", "gzip")
		compressed := gzip.NewWriter(w)
		defer func() { _ = compressed.Close() }() // fails only if the scraper has gone
		body = compressed
	}
	encoder, selected := expfmt.NewEncoder(body, format), selectedMetrics(r)
	for _, family := range families {
		if len(selected) > 0 && !slices.Contains(selected, family.GetName()) {
			continue
		}
		if err := encoder.Encode(family); err != nil {
			h.logger.Warn("cannot send metrics", "error", err)
			return
		}
	}
}

// selectedMetrics returns the names of the metrics that r requests, or nil if it requests all.
func selectedMetrics(r *http.Request) []string { return r.URL.Query()["name[]"] }

// acceptsGzip reports whether the Accept-Encoding header lists gzip with a weight above zero.
func acceptsGzip(header http.Header) bool {
	for item := range strings.SplitSeq(strings.Join(header.Values("Accept-Encoding"), ","), ",") {
		coding, weight, weighted := strings.Cut(strings.ToLower(strings.Join(strings.Fields(item), "")), ";q=")
		if coding == "gzip" {
			q, _ := strconv.ParseFloat(weight, 64) // an invalid weight counts as zero
			return !weighted || q > 0
		}
	}
	return false
}
