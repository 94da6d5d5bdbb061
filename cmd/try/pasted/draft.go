package pasted

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const (
	jsonType      = "application/json"
	formType      = "application/x-www-form-urlencoded"
	multipartType = "multipart/form-data"
)

// A draft is a request as a tool wrote it, before it is cleaned up for replay.
type draft struct {
	method string
	address
	headers []header
	body    string
	// recorded is set if a browser or a proxy recorded the request, so that not every header is intentional.
	recorded bool
	// literal is set if every $ is data and none is a placeholder.
	literal bool
}

type header struct{ name, value string }

func (d *draft) add(name, value string) {
	d.headers = append(d.headers, header{strings.TrimSpace(name), strings.TrimSpace(value)})
}

func (d *draft) find(name string) int {
	return slices.IndexFunc(d.headers, func(h header) bool { return strings.EqualFold(h.name, name) })
}

func (d *draft) get(name string) string {
	if at := d.find(name); at >= 0 {
		return d.headers[at].value
	}
	return ""
}

// setDefault adds a header unless it is already present or value is empty.
func (d *draft) setDefault(name, value string) {
	if value != "" && d.find(name) < 0 {
		d.add(name, value)
	}
}

func (d *draft) replace(name, value string) {
	d.setDefault(name, value)
	d.headers[d.find(name)].value = value
}

// addCookie keeps all cookies in one header, as HTTP/1.1 requires.
func (d *draft) addCookie(cookie string) {
	if at := d.find("Cookie"); at >= 0 {
		d.headers[at].value += "; " + cookie
	} else {
		d.add("Cookie", cookie)
	}
}

func (d *draft) addQuery(query string) {
	switch {
	case query == "":
	case strings.Contains(d.path, "?"):
		d.path += "&" + query
	default:
		d.path += "?" + query
	}
}

var (
	// droppedHeaders are specific to a connection, or lead to a response that does not show the value.
	droppedHeaders = strings.Fields(`accept-encoding connection content-length expect http2-settings if-modified-since if-none-match
		keep-alive proxy-authorization proxy-connection te transfer-encoding upgrade`)
	// browserHeaders describe the browser, the page that it showed, or the state of its cache.
	browserHeaders = strings.Fields(`accept-language alt-used authority cache-control dnt host if-match if-range if-unmodified-since origin
		postman-token pragma priority range referer referrer-policy upgrade-insecure-requests user-agent`)
)

// keeps reports whether h is sent when the request is replayed.
func (d *draft) keeps(h header) bool {
	switch name := strings.ToLower(h.name); {
	case name == "" || name[0] == ':':
		return false
	case strings.HasPrefix(name, "if-") && h.value == "*": // it names no version
		return true
	case slices.Contains(droppedHeaders, name), name == "host" && h.value == d.host:
		return false
	default:
		return !d.recorded || !slices.Contains(browserHeaders, name) && !strings.HasPrefix(name, "sec-")
	}
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func (d *draft) request() web.Request {
	if d.user != "" {
		d.setDefault("Authorization", basicAuth(d.user))
	}
	r := web.Request{Method: d.method, Path: d.escapeDollars(escapePath(d.path), "%24", fieldName), Body: d.body}
	for _, h := range d.headers {
		if d.keeps(h) {
			r.Header += oneLine.Replace(h.name+": "+h.value) + "\n"
		}
	}
	switch kind := strings.ToLower(d.get("Content-Type")); {
	case startOfJSON.MatchString(r.Body):
		r.Body = d.escapeDollars(r.Body, `\u0024`, memberName)
	case strings.HasPrefix(kind, formType):
		r.Body = d.escapeDollars(r.Body, "%24", fieldName)
	}
	return r
}

var (
	placeholder = regexp.MustCompile(`\$[A-Za-z]\w*`)
	memberName  = regexp.MustCompile(`"\$[A-Za-z]\w*"\s*:`)
	fieldName   = regexp.MustCompile(`(?:^|[?&])\$[A-Za-z]\w*=`)
)

// reserved lists the placeholders for which package web generates values.
var reserved = []string{"$value", "$number", "$newid", "$client"}

// escapeDollars escapes each $ that is data, so that package web does not treat it as a placeholder. Unless d.literal
// is set, the user may have written $token or $id, and only names such as "$set": and $filter= count as data.
func (d *draft) escapeDollars(text, escaped string, names *regexp.Regexp) string {
	if d.literal {
		names = placeholder
	}
	return names.ReplaceAllStringFunc(text, func(found string) string {
		if !d.literal && slices.Contains(reserved, placeholder.FindString(found)) {
			return found
		}
		return strings.Replace(found, "$", escaped, 1)
	})
}

func basicAuth(user string) string {
	if !strings.Contains(user, ":") {
		user += ":"
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user))
}

type address struct {
	user, host string
	path       string // with the query
}

var scheme = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://`)

// parseAddress parses a URL. It also accepts forms that net/url rejects, such as $HOST/path and {{base}}/path.
func parseAddress(text string) (a address, err error) {
	if text = strings.TrimSpace(text); text == "" {
		return a, errors.New("the request has no URL")
	}
	if found := scheme.FindStringSubmatch(text); found != nil {
		if name := strings.ToLower(found[1]); name != "http" && name != "https" {
			return a, fmt.Errorf("the URL begins with %s, but only HTTP is supported", found[0])
		}
		text = text[len(found[0]):]
	}
	text, _, _ = strings.Cut(text, "#")
	end := strings.IndexAny(text+"/", "/?")
	a.host, a.path = text[:end], "/"+strings.TrimPrefix(text[end:], "/")
	if at := strings.LastIndex(a.host, "@"); at >= 0 {
		a.user, a.host = a.host[:at], a.host[at+1:]
		if user, err := url.PathUnescape(a.user); err == nil {
			a.user = user
		}
	}
	return a, nil
}

// escapePath percent-encodes the bytes that are not allowed in a request line.
func escapePath(path string) string {
	var b strings.Builder
	for _, c := range []byte(path) {
		if c <= ' ' || c > '~' {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
