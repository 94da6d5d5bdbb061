package survey

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var (
	// neverSentPath matches the harmful paths that neither issue nor redeem a token.
	neverSentPath = regexp.MustCompile(`(?i)log.?out|sign.?out|revoke|shutdown|restart|/(raft|cluster)/|^/(join|leave)$`)
	// currentPasswordName matches the normalized name of a field for the password that a request replaces.
	currentPasswordName = regexp.MustCompile(`old|current`)
)

// draftTokenRequests fills in Result.Unsent.
func (s *surveyor) draftTokenRequests() {
	for _, r := range s.Routes {
		if r.Method == http.MethodDelete || neverSentPath.MatchString(r.Path) || operationalPath.MatchString(r.Path) || s.isNamed(&r) {
			continue
		}
		if r.Method == http.MethodGet {
			read := web.Request{Method: r.Method, Path: s.fillPathParameters(r.Path, "") + s.listQueries(&r)[0], Header: s.headersForRoute(&r)}
			hasInput := len(r.Query) > 0 || strings.Contains(r.Path, "{") || harmfulPath.MatchString(r.Path)
			if hasInput && !slices.ContainsFunc(s.result.Script, func(sent web.Request) bool { return sent.String() == read.String() }) {
				s.result.Unsent = append(s.result.Unsent, read)
			}
		} else if harmfulPath.MatchString(r.Path) {
			s.result.Unsent = append(s.result.Unsent, s.draftForAccount(r))
		}
	}
}

// draftForAccount returns a request that names the client's own account. If it replaces the password without stating the
// current one, it has a different password, because a service may reject the same one.
func (s *surveyor) draftForAccount(r routes.Route) web.Request {
	method := r.Method
	r.Method = http.MethodPost // unlike an update, it keeps the credentials
	d := s.draftInStyle(&r, s.fillPathParameters(r.Path, ""), allFields)
	d.copyValues(s.accountFields)
	request := d.toRequest()
	if method != "" {
		request.Method = method
	}
	request.Body = perClientValues.Replace(request.Body)
	if !slices.ContainsFunc(r.Fields, func(f routes.Field) bool { return currentPasswordName.MatchString(normalizeName(f.Name)) }) {
		request.Body = strings.ReplaceAll(request.Body, testPassword, otherPassword)
	}
	return request
}
