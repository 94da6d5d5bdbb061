package httpnode

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"
)

// Every route rejects the query parameters and body fields that it does not understand. If it ignored one, a client
// could wrongly believe that it holds a lock, that its write was replicated, or that its key will expire.

const (
	tokenOption = "causal-metadata"

	// cacheBuster is a parameter that some libraries add to each GET, to bypass caches.
	cacheBuster = "_"
)

// requestForm lists the query parameters and the body fields of one kind of request.
type requestForm struct{ parameters, fields []string }

// explainParameter returns the error text for a query parameter that is not in the form.
func (f *requestForm) explainParameter(name string) string {
	if slices.Contains(f.fields, name) {
		return fmt.Sprintf("%q belongs in the body, not in the query", name)
	}
	return explainUnknownName("parameter", name, f.parameters)
}

// explainField returns the error text for a body field that is not in the form.
func (f *requestForm) explainField(name string) string {
	if slices.Contains(f.parameters, name) {
		return fmt.Sprintf("%q belongs in the query, not in the body", name)
	}
	return explainUnknownName("field", name, f.fields)
}

func explainUnknownName(kind, name string, known []string) string {
	if len(known) == 0 {
		return fmt.Sprintf("%.100q is not a %s of this request, which accepts none", name, kind)
	}
	return fmt.Sprintf("%.100q is not a %s of this request, which accepts %s", name, kind, strings.Join(known, ", "))
}

// parseURLQuery returns the query parameters of r, without the cache buster of a GET.
func parseURLQuery(r *http.Request) (parameters url.Values, problem string) {
	parameters, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, fmt.Sprintf("The query is malformed: %v; encode a percent sign as %%25 and a semicolon as %%3B", err)
	}
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		delete(parameters, cacheBuster)
	}
	return parameters, ""
}

// withParameters returns a handler that rejects all query parameters other than the named ones. Only a name that ends
// in [] may be repeated.
func withParameters(handle httprouter.Handle, names ...string) httprouter.Handle {
	return func(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
		parameters, problem := parseURLQuery(r)
		for name, texts := range parameters {
			if !slices.Contains(names, name) {
				problem = explainUnknownName("parameter", name, names)
			} else if len(texts) > 1 && !strings.HasSuffix(name, "[]") {
				problem = fmt.Sprintf("%s is given %d times", name, len(texts))
			}
			if problem != "" {
				break
			}
		}
		if problem != "" {
			writeError(w, r, http.StatusBadRequest, problem)
			return
		}
		handle(w, r, params)
	}
}

// withoutFields is like withParameters, for a handler that reads no body.
func (a *clientAPI) withoutFields(handle httprouter.Handle, parameters ...string) httprouter.Handle {
	return withParameters(func(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
		if _, ok := a.readBodyField(w, r, bodyOverhead, tokenOption); ok {
			handle(w, r, params)
		}
	}, parameters...)
}
