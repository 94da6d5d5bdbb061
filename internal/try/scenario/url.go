package scenario

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/hurl"
)

var (
	// urlStart captures the scheme, the user and the server of a URL.
	urlStart = regexp.MustCompile(`^(?:([^/?]*)://)?(?:([^/?]*)@)?([^/?]*)`)
	// undefinedServer matches a server that is one undefined variable, with an optional port.
	undefinedServer = regexp.MustCompile(`^\{\{[^{}]+\}\}(:.*)?$`)
	loopback        = regexp.MustCompile(`^(127\.0\.0\.1|0\.0\.0\.0|\[::1\])`)
	dotSegment      = regexp.MustCompile(`^[^?]*/\.\.?($|[/?])`)
	blankOrControl  = regexp.MustCompile(`[\x00-\x20\x7f]`)
)

// url returns the template of a URL's path and query, and its credentials as "user:password" or "".
func (t *translator) url(source hurl.Template) (path, credentials string) {
	at := source[0].Pos
	origin, undefined, rest := t.splitOrigin(source)
	m := urlStart.FindStringSubmatch(origin)
	scheme, user, server := strings.ToLower(m[1]), m[2], m[3]
	switch {
	case scheme != "" && scheme != "http" && scheme != "https" && !strings.Contains(scheme, "{{"):
		t.fail(at, "the scheme %s is not supported", scheme)
	case scheme == "" && origin != "" && source[0].Kind != hurl.Variable:
		t.fail(at, "want a URL that starts with http://, https://, {{host}} or a slash")
	case len(undefined) == 0:
	case strings.Contains(user, "{{"):
		t.scope.use(undefined[0])
	case scheme == "" && !undefinedServer.MatchString(server), len(rest) == 0 && server != "{{host}}":
		t.scope.use(undefined[len(undefined)-1]) // it may hold a part of the path
	}
	t.checkServer(at, server)
	path, _, _ = strings.Cut(t.scope.expand(rest, ""), "#")
	switch {
	case blankOrControl.MatchString(path):
		t.fail(at, "a space or control character in a URL is not supported; percent-encode it, or use [Query]")
	case dotSegment.MatchString(path):
		t.fail(at, "the path segments . and .. are not supported")
	}
	if user != "" {
		name, password, _ := strings.Cut(user, ":")
		var err error
		if credentials, err = url.PathUnescape(name + ":" + password); err != nil {
			t.fail(at, "the user in the URL has an invalid percent escape")
		}
	}
	return "/" + strings.TrimPrefix(path, "/"), credentials
}

// splitOrigin splits a URL before its path. The variables in the origin need not be defined, because try supplies the
// server; they stay in the text.
func (t *translator) splitOrigin(source hurl.Template) (origin string, undefined, rest hurl.Template) {
	for i, part := range source {
		switch part.Kind {
		case hurl.Expression:
			t.scope.rejectExpression(part)
		case hurl.Variable:
			b, found := t.scope.lookup(part)
			if b.dynamic {
				t.fail(part.Pos, "{{%s}} is not supported before the first slash of a URL's path, because its value varies", part.Text)
			}
			if !found {
				undefined, b.text = append(undefined, part), "{{"+part.Text+"}}"
			}
			part.Kind, part.Text = hurl.Escape, b.text
		default:
		}
		origin += part.Text
		if n := len(urlStart.FindString(origin)); n < len(origin) {
			part.Text = origin[n:]
			return origin[:n], undefined, append(hurl.Template{part}, source[i+1:]...)
		}
	}
	return origin, undefined, nil
}

// checkServer rejects a second server, because try sends all requests to the service. If undefined variables leave
// open whether two servers differ, it warns.
func (t *translator) checkServer(at hurl.Pos, server string) {
	isUndefined := func(server string) bool { return strings.Contains(server, "{{") }
	if !isUndefined(server) {
		server = loopback.ReplaceAllString(strings.ToLower(server), "localhost")
	}
	if server == "" || slices.Contains(t.origins, server) {
		return
	}
	other := slices.IndexFunc(t.origins, func(other string) bool { return isUndefined(other) == isUndefined(server) })
	switch {
	case other < 0:
	case isUndefined(server):
		t.warn(at, "try sends the requests for both %s and %s to the service", t.origins[other], server)
	default:
		t.fail(at, "a second server is not supported; try would send the requests for both %s and %s to the service", t.origins[other], server)
	}
	t.origins = append(t.origins, server)
}
