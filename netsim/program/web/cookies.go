//go:build !js && !wasip1

package web

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// A cookieJar holds a client's cookies, ordered as RFC 6265 sends them: longer paths first, and then by age. It ignores
// domains and the attribute Secure, because a client talks to one service.
type cookieJar []cookie

type cookie struct{ name, value, path string }

func (c cookie) replaces(other cookie) bool { return c.name == other.name && c.path == other.path }

// with returns a copy of the jar that is updated by the response to a request for path.
func (j cookieJar) with(path string, response program.Message) cookieJar {
	now, err := http.ParseTime(response.Get("Date"))
	if err != nil {
		now = time.Unix(1, 0)
	}
	path, _, _ = strings.Cut(path, "?")
	j = slices.Clone(j)
	for line := range strings.Lines(response.Header) {
		header, text, _ := strings.Cut(line, ":")
		pair, attributes, _ := strings.Cut(strings.TrimSpace(text), ";")
		name, value, found := strings.Cut(pair, "=")
		if !found || !strings.EqualFold(header, "Set-Cookie") {
			continue
		}
		set, err := http.ParseSetCookie("a=b;" + attributes) // net/http rejects values that other clients accept
		if err != nil {
			continue
		}
		c := cookie{strings.TrimSpace(name), strings.TrimSpace(value), set.Path}
		if !strings.HasPrefix(c.path, "/") {
			c.path = path[:max(0, strings.LastIndex(path, "/"))]
		}
		c.path = strings.TrimSuffix(c.path, "/")
		switch i := slices.IndexFunc(j, c.replaces); {
		case set.MaxAge < 0 || set.MaxAge == 0 && !set.Expires.IsZero() && !set.Expires.After(now):
			j = slices.DeleteFunc(j, c.replaces)
		case i >= 0:
			j[i] = c
		default:
			j = append(j, c)
		}
	}
	return j.sorted()
}

// withAdditions returns a copy of the jar with those cookies of newer that replace none of its own.
func (j cookieJar) withAdditions(newer cookieJar) cookieJar {
	j = slices.Clone(j)
	for _, c := range newer {
		if !slices.ContainsFunc(j, c.replaces) {
			j = append(j, c)
		}
	}
	return j.sorted()
}

func (j cookieJar) sorted() cookieJar {
	slices.SortStableFunc(j, func(a, b cookie) int { return len(b.path) - len(a.path) })
	return j
}

// addTo returns the header of m with the cookies for its path, except those that the header already names.
func (j cookieJar) addTo(m program.Message) string {
	if len(j) == 0 {
		return m.Header
	}
	var others string
	var own, added []string
	for line := range strings.Lines(m.Header) {
		if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(strings.TrimSpace(name), "Cookie") {
			for pair := range strings.SplitSeq(value, ";") {
				own = append(own, strings.TrimSpace(pair))
			}
		} else {
			others += strings.TrimSuffix(line, "\n") + "\n"
		}
	}
	path, _, _ := strings.Cut(m.Path, "?")
	for _, c := range j {
		named := slices.ContainsFunc(own, func(pair string) bool { return strings.HasPrefix(pair, c.name+"=") })
		if !named && strings.HasPrefix(path+"/", c.path+"/") {
			added = append(added, c.name+"="+c.value)
		}
	}
	if len(added) == 0 {
		return m.Header
	}
	return others + "Cookie: " + strings.Join(append(added, own...), "; ") + "\n"
}
