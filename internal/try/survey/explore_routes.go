package survey

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// maxPairs limits the number of writes that are read back, because each has to occur several times in a run.
const maxPairs = 12

// exploreRoutes tries the write routes, starting with those that create resources. It retries rejected routes as long
// as new resources are being created, because a route may need one of them to exist.
func (s *surveyor) exploreRoutes() {
	left, found := s.writeRoutes(), map[string]bool{}
	for made := -1; made < len(s.successfulWrites) && len(left) > 0; {
		made = len(s.successfulWrites)
		all, tried := len(left), 0
		left = slices.DeleteFunc(left, func(r routes.Route) bool {
			tried++
			s.Progress("routes", tried, all)
			if found[r.Path] && s.acceptsAnyMethod(r.Path) {
				return true
			}
			before := len(s.pairs)
			ok := s.exploreWrite(&r)
			found[r.Path] = found[r.Path] || len(s.pairs) > before
			return ok
		})
	}
	for _, r := range left {
		if !s.acceptsAnyMethod(r.Path) {
			s.result.Skipped = append(s.result.Skipped, Trait{Request: r.Method + " " + r.Path, Status: s.status[r.Method+" "+r.Path]})
			s.result.Rejected = append(s.result.Rejected, s.draftsForRoute(&r, s.fillPathParameters(r.Path, ""))[0].toRequest())
		}
	}
	s.completeScript()
	s.draftTokenRequests()
	for i := range s.Routes {
		if r := &s.Routes[i]; r.Method == http.MethodDelete && !s.isNamed(r) {
			s.attachDelete(web.Request{Method: r.Method, Path: s.fillPathParameters(r.Path, ""), Header: s.headersForRoute(r)})
		}
	}
}

// acceptsAnyMethod reports whether path is registered without a method.
func (s *surveyor) acceptsAnyMethod(path string) bool {
	return slices.ContainsFunc(s.Routes, func(r routes.Route) bool { return r.Path == path && r.Method == "" })
}

// writeRoutes returns the routes that may write, each with a concrete method.
func (s *surveyor) writeRoutes() (all []routes.Route) {
	methods := []string{http.MethodPost, http.MethodPut, http.MethodPatch}
	for _, r := range s.Routes {
		if harmfulPath.MatchString(r.Path) || loginPattern.MatchString(r.Path[strings.LastIndex(r.Path, "/")+1:]) && slices.ContainsFunc(r.Fields, func(f routes.Field) bool { return isPassword(f.Name) }) {
			continue
		}
		known := r.Method
		if known == "" && r.Body == routes.None && len(r.Query) == 0 && !strings.Contains(r.Path, "{") {
			continue // the route reads no input, so it cannot write a value
		}
		for _, r.Method = range methods {
			if (known == "" || known == r.Method) && !s.isNamed(&r) {
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b routes.Route) int {
		return cmp.Or(slices.Index(methods, a.Method)-slices.Index(methods, b.Method), countReferences(&a)-countReferences(&b))
	})
	return all
}

// countReferences counts the path parameters and fields with which a route refers to other resources.
func countReferences(r *routes.Route) int {
	return strings.Count(r.Path, "{") + len(slices.DeleteFunc(flattenFields(r.Fields), func(f routes.Field) bool { return !isReference(f.Name) && f.Name != "from" && f.Name != "to" }))
}

// exploreWrite looks for a request that the route accepts, and for reads that return its value. It reports whether
// any request succeeded.
func (s *surveyor) exploreWrite(r *routes.Route) (ok bool) {
	var chosen, scripted web.Request
	var ids []string
	as, paired := s.newResponseName(r.Path), false
	for _, d := range slices.Concat(s.draftsForRoute(r, s.fillPathParameters(r.Path, "")), s.fallbackDrafts(r)) {
		if d.base.As = as; paired || ok && d.style >= existingValues {
			continue
		}
		request, value, resp := s.sendDraft(d, 0)
		s.status[r.Method+" "+r.Path] = cmp.Or(s.status[r.Method+" "+r.Path], resp.Status)
		if resp.Status == http.StatusMethodNotAllowed || resp.Status == http.StatusUnauthorized {
			break
		}
		if !isSuccess(resp.Status) {
			continue
		}
		created := s.candidateIDPlaceholders(&request, resp)
		s.guessed[as] = d.isFallback || r.Guessed
		paired = request.Writes() && len(s.pairs) < maxPairs && s.findReadForWrite(request, value, resp, s.candidateReads(r, request.Path, created))
		if !ok || paired && d.style != uniqueNumbers { // ordinary amounts fit the other requests better than unique numbers do
			scripted = request
		}
		if paired || !ok {
			chosen, ids, ok = request, created, true
		}
	}
	if paired || ok && r.Method == http.MethodPost {
		s.successfulWrites = append(s.successfulWrites, chosen)
		s.recordResource(r, scripted, ids)
	} else if !ok || s.acceptsAnyMethod(r.Path) {
		return ok
	}
	s.result.Script = append(s.result.Script, scripted)
	if !paired && !slices.ContainsFunc(s.pairs, func(p *writeReadPair) bool { return p.write.Path == chosen.Path }) {
		s.recordExcluded(&chosen, map[bool]string{true: "no read returns its value", false: "the limit on verified writes is reached"}[len(s.pairs) < maxPairs])
	}
	return true
}

func (s *surveyor) recordResource(r *routes.Route, request web.Request, ids []string) {
	if request.Method != http.MethodPost || len(ids) == 0 {
		return
	}
	last := len(s.pairs) - 1
	read := slices.IndexFunc(ids, func(id string) bool { return last >= 0 && strings.HasSuffix(s.pairs[last].read.Path, id) })
	t := resourceType{name: resourceName(r.Path), creator: request, pathPrefix: withoutParameterNames(r.Path), id: ids[max(0, read)]}
	if read >= 0 || !strings.HasSuffix(t.id, "_sent") && !strings.HasSuffix(t.id, "_location") { // these placeholders exist even if nothing was created
		s.resources = append(s.resources, t)
	}
}

var (
	pageSize        = regexp.MustCompile(`^(limit|pagesize|perpage|size|count|max|maxresults|take|pagelimit)$`)
	idParameterName = regexp.MustCompile(`^(id|uuid|key|slug|code)$`)
	pageNumber      = regexp.MustCompile(`^(page|pageid|pagenumber|pagenum)$`)
)

// candidateReads returns the requests that may return the value of a write, most likely first. Reads of a single item
// come before lists.
func (s *surveyor) candidateReads(w *routes.Route, writePath string, ids []string) web.Requests {
	const maxRoutes = 8
	gets := slices.DeleteFunc(slices.Clone(s.Routes), func(r routes.Route) bool {
		return cmp.Or(r.Method, http.MethodGet) != http.MethodGet || harmfulPath.MatchString(r.Path)
	})
	slices.SortStableFunc(gets, func(a, b routes.Route) int { return pathSimilarity(w.Path, b.Path) - pathSimilarity(w.Path, a.Path) })
	if w.Method != http.MethodPost {
		ids = nil
	}
	var ones, lists web.Requests
	add := func(to *web.Requests, r routes.Route, path string) {
		read := web.Request{Method: http.MethodGet, Path: path, Header: mergeHeaders(identityHeaders(s.headersForRoute(&r)), s.header)}
		if !slices.Contains(*to, read) {
			*to = append(*to, read)
		}
	}
	for _, r := range gets[:min(maxRoutes, len(gets))] {
		for _, id := range ids {
			if strings.Contains(r.Path, "{") {
				add(&ones, r, s.fillPathParameters(r.Path, id))
			} else if i := slices.IndexFunc(r.Query, func(f routes.Field) bool { return idParameterName.MatchString(normalizeName(f.Name)) }); i >= 0 {
				add(&ones, r, r.Path+"?"+r.Query[i].Name+"="+id)
			}
		}
		path, to := s.fillPathParameters(r.Path, ""), &lists
		if w.Method != http.MethodPost && withoutParameterNames(r.Path) == withoutParameterNames(w.Path) {
			to = &ones
		}
		for _, query := range s.listQueries(&r) {
			add(to, r, path+query)
		}
	}
	if path := fallback.ReadPathOfWrite(writePath); path != "" && !s.readReachesOtherRoute(w.Method, path) {
		add(&lists, *w, path)
	}
	return append(ones, lists...)
}

// readReachesOtherRoute reports whether a GET request for the path of a write would reach an unrelated handler.
func (s *surveyor) readReachesOtherRoute(writeMethod, path string) bool {
	w, r := routes.Match(s.Routes, writeMethod, path), routes.Match(s.Routes, http.MethodGet, path)
	return w != nil && r != nil && withoutParameterNames(w.Path) != withoutParameterNames(r.Path)
}

// listQueries returns query strings that may make a list return all its items, followed by the empty query.
func (s *surveyor) listQueries(r *routes.Route) (all []string) {
	for _, size := range []string{"100", "10"} {
		var parts []string
		for _, f := range r.Query {
			switch name := normalizeName(f.Name); {
			case pageSize.MatchString(name):
				parts = append(parts, f.Name+"="+size)
			case pageNumber.MatchString(name):
				parts = append(parts, f.Name+"=1")
			case f.Required || name == "key" || isReference(f.Name) && s.idPlaceholderFor(f.Name) != "":
				if value := formatFormValue(s.candidateValues(f, fixedKeyFields)[0]); !strings.Contains(value, "$value") {
					parts = append(parts, f.Name+"="+value)
				}
			}
		}
		if query := "?" + strings.Join(parts, "&"); len(parts) > 0 && !slices.Contains(all, query) {
			all = append(all, query)
		}
	}
	return append(all, "")
}

// sendDraft sends a draft, and adjusts and resends it after each error response. Each attempt writes a new unique
// value, unless fixedValue is not 0.
func (s *surveyor) sendDraft(d *requestDraft, fixedValue int) (r web.Request, value int, resp program.Message) {
	const rounds = 8
	for range rounds {
		if r, value = d.toRequest(), fixedValue; fixedValue == 0 {
			value, resp = s.sendWithNewValue(r)
		} else {
			resp = s.sendWithValue(r, fixedValue)
		}
		if isSuccess(resp.Status) || resp.Status == 0 || !d.adjustAfterRejection(resp.Body) {
			break
		}
	}
	return r, value, resp
}
