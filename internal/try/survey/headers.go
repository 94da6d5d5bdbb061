package survey

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

var identityHeader = regexp.MustCompile(`(?i)^x-(user|tenant|account|customer|owner|project|workspace|org\w*)(-?id)?$`)

// headersForRoute returns the header lines for a request to r, other than Content-Type.
func (s *surveyor) headersForRoute(r *routes.Route) string {
	own := ""
	for _, name := range r.Headers {
		switch {
		case idempotencyHeader.MatchString(name) && r.Method != http.MethodGet && r.Method != http.MethodDelete:
			own += name + ": $newid\n"
		case identityHeader.MatchString(name):
			own += name + ": " + constantUUID + "\n"
		case strings.EqualFold(name, "X-Requested-With"): // a guard against cross-site requests
			own += name + ": XMLHttpRequest\n"
		}
	}
	return mergeHeaders(own, s.header)
}

var hostComplaint = regexp.MustCompile(`(?i)host|domain|tenant`)

// chooseHost addresses all requests to localhost if the service rejects the name of its node. Its settings for
// development usually allow that host, or assign it to a tenant.
func (s *surveyor) chooseHost() {
	const localhost = "Host: localhost\n"
	i := slices.IndexFunc(s.Routes, func(r routes.Route) bool {
		return r.Method == http.MethodGet && r.Path != "/" && !strings.Contains(r.Path, "{") && !harmfulPath.MatchString(r.Path) && !operationalPath.MatchString(r.Path)
	})
	probe := program.Message{Method: http.MethodGet, Header: s.Header}
	if i < 0 || probe.Get("Host") != "" {
		return
	}
	probe.Path = s.Routes[i].Path
	if first := s.send(probe); !isSuccess(first.Status) && hostComplaint.MatchString(first.Body) {
		if probe.Header += localhost; s.send(probe).Status != first.Status {
			s.Header, s.header = probe.Header, probe.Header
		}
	}
}
