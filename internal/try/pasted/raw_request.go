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

// rawRequest is a request as a tool wrote it, before it is cleaned up for replay.
type rawRequest struct {
	method string
	urlParts
	headers []header
	body    string
	// recorded is true if a browser or a proxy recorded the request. Such a request includes headers that the browser
	// added on its own.
	recorded bool
	// literal is true if every $ in the request is ordinary data, and none starts a placeholder such as $value.
	literal bool
}

type header struct{ name, value string }

func (d *rawRequest) addHeader(name, value string) {
	d.headers = append(d.headers, header{strings.TrimSpace(name), strings.TrimSpace(value)})
}

func (d *rawRequest) headerIndex(name string) int {
	return slices.IndexFunc(d.headers, func(h header) bool { return strings.EqualFold(h.name, name) })
}

func (d *rawRequest) headerValue(name string) string {
	if at := d.headerIndex(name); at >= 0 {
		return d.headers[at].value
	}
	return ""
}

// setDefaultHeader adds a header unless it is already present or value is empty.
func (d *rawRequest) setDefaultHeader(name, value string) {
	if value != "" && d.headerIndex(name) < 0 {
		d.addHeader(name, value)
	}
}

func (d *rawRequest) setHeader(name, value string) {
	if d.headerIndex(name) < 0 {
		d.addHeader(name, "")
	}
	d.headers[d.headerIndex(name)].value = value
}

// addCookie appends a cookie to the Cookie header. HTTP/1.1 requires all cookies to be in one header.
func (d *rawRequest) addCookie(cookie string) {
	d.setHeader("Cookie", strings.TrimPrefix(d.headerValue("Cookie")+"; "+strings.TrimSpace(cookie), "; "))
}

func (d *rawRequest) addQuery(query string) {
	switch {
	case query == "":
	case strings.Contains(d.path, "?"):
		d.path += "&" + query
	default:
		d.path += "?" + query
	}
}

var (
	// droppedHeaders lists the request headers that are removed before a request is replayed. They are specific to one
	// connection, or they cause a compressed or empty response, in which a written value cannot be found.
	droppedHeaders = strings.Fields(`accept-encoding connection content-length expect http2-settings if-modified-since if-none-match
		keep-alive proxy-authorization proxy-connection te transfer-encoding upgrade`)
	// browserHeaders lists the request headers that only describe the browser, its current page or the state of its
	// cache.
	browserHeaders = strings.Fields(`accept-language alt-used authority cache-control dnt host if-match if-range if-unmodified-since origin
		postman-token pragma priority range referer referrer-policy upgrade-insecure-requests user-agent`)
)

// shouldKeepHeader reports whether h is sent when the request is replayed.
func (d *rawRequest) shouldKeepHeader(h header) bool {
	switch name := strings.ToLower(h.name); {
	case name == "" || name[0] == ':':
		return false
	case strings.HasPrefix(name, "if-") && h.value == "*": // unlike an ETag, * does not depend on the recorded data
		return true
	case slices.Contains(droppedHeaders, name), name == "host" && h.value == d.host:
		return false
	default:
		return !d.recorded || !slices.Contains(browserHeaders, name) && !strings.HasPrefix(name, "sec-")
	}
}

var newlinesToSpaces = strings.NewReplacer("\r", " ", "\n", " ")

func (d *rawRequest) toRequest() web.Request {
	if d.user != "" {
		d.setDefaultHeader("Authorization", basicAuthHeader(d.user))
	}
	r := web.Request{Method: d.method, Path: d.escapeDollars(escapePath(d.path), "%24", fieldName), Body: d.body}
	for _, h := range d.headers {
		if d.shouldKeepHeader(h) {
			r.Header += newlinesToSpaces.Replace(h.name+": "+h.value) + "\n"
		}
	}
	switch kind := strings.ToLower(d.headerValue("Content-Type")); {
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

// reservedPlaceholders lists the placeholders in a request that the simulated clients (package web) replace with
// generated values.
var reservedPlaceholders = []string{"$value", "$number", "$newid", "$client"}

// escapeDollars replaces each literal $ in text with the string in the argument escaped, so that it is not mistaken for
// a placeholder such as $token. If d.literal is true, it replaces every $. Otherwise the user may have written
// placeholders, so it replaces only the $ in field names that match the regular expression names, such as "$set": and
// $filter=.
func (d *rawRequest) escapeDollars(text, escaped string, names *regexp.Regexp) string {
	if d.literal {
		names = placeholder
	}
	return names.ReplaceAllStringFunc(text, func(found string) string {
		if !d.literal && slices.Contains(reservedPlaceholders, placeholder.FindString(found)) {
			return found
		}
		return strings.Replace(found, "$", escaped, 1)
	})
}

func basicAuthHeader(credentials string) string {
	if !strings.Contains(credentials, ":") {
		credentials += ":"
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

type urlParts struct {
	user, host string
	path       string // with the query
}

var urlScheme = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://`)

// parseURL parses a URL. It also accepts forms that net/url rejects, such as $HOST/path and {{base}}/path.
func parseURL(text string) (a urlParts, err error) {
	if text = strings.TrimSpace(text); text == "" {
		return a, errors.New("the request has no URL")
	}
	if found := urlScheme.FindStringSubmatch(text); found != nil {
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
