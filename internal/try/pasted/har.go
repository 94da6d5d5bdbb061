package pasted

import (
	"cmp"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// harEntry is a request and its response in an HTTP archive.
type harEntry struct {
	rawRequest
	static       bool   // the request fetches a static asset: a script, a style sheet, an image
	responseBody string // the response body
}

// parseHAR returns the distinct requests in an HTTP archive (HAR) that were sent to the service under test.
func parseHAR(recorded []any) (all web.Requests, err error) {
	var entries []harEntry
	written := map[string]bool{}
	for _, of := range recorded {
		if e, ok := parseHAREntry(asObject(of)); ok {
			entries = append(entries, e)
			written[e.path] = written[e.path] || e.isWrite()
		}
	}
	if len(entries) == 0 {
		return nil, errors.New("the HTTP archive (HAR) contains no requests")
	}
	site := parentDomain(entries[0].host)
	entries = slices.DeleteFunc(entries, func(e harEntry) bool { return e.static && !written[e.path] })
	if len(entries) == 0 {
		return nil, errors.New("the HTTP archive (HAR) has only requests for scripts, styles or images; record requests that read and write data")
	}
	host, seen := guessServiceHost(entries, site), map[web.Request]bool{}
	tokens := map[string]string{} // maps a token from a response to its placeholder
	for _, e := range entries {
		if e.host != host {
			continue
		}
		e.replaceLoginTokens(tokens)
		if r := e.toRequest(); !seen[r] {
			all, seen[r] = append(all, r), true
		}
		e.recordLoginTokens(tokens)
	}
	return all, nil
}

func (e *harEntry) isWrite() bool { return e.method != http.MethodGet && e.method != http.MethodHead }

var (
	staticKinds = strings.Fields("image stylesheet script font media manifest texttrack")
	staticType  = regexp.MustCompile(`(?i)^(?:image|font|audio|video)/|^text/css|javascript|font-|/wasm`)
	staticPath  = regexp.MustCompile(`(?i)^[^?]*\.(?:m?js|css|map|ico|png|jpe?g|gif|svg|webp|avif|woff2?|ttf|otf|webmanifest)(?:\?|$)`)
)

// parseHAREntry parses one entry. ok is false for requests that cannot be replayed: preflights, tunnels, WebSockets,
// event streams, and URLs such as data:.
func parseHAREntry(fields jsonObject) (e harEntry, ok bool) {
	request, response := asObject(fields["request"]), asObject(fields["response"])
	content, location := asObject(response["content"]), asStringOrJSON(request["url"])
	e.method, e.recorded, e.literal = strings.ToUpper(cmp.Or(asStringOrJSON(request["method"]), http.MethodGet)), true, true
	var err error
	if e.urlParts, err = parseURL(location); err != nil || !urlScheme.MatchString(location) && !strings.HasPrefix(location, "/") {
		return e, false
	}
	for _, h := range nameValuePairs(request["headers"]) {
		if strings.EqualFold(h.name, "Cookie") {
			e.addCookie(h.value)
		} else {
			e.addHeader(h.name, h.value)
		}
	}
	if e.headerIndex("Cookie") < 0 {
		for _, cookie := range nameValuePairs(request["cookies"]) {
			e.addCookie(cookie.name + "=" + cookie.value)
		}
	}
	if !strings.Contains(e.path, "?") {
		e.addQuery(urlEncodeFormFields(nameValuePairs(request["queryString"])))
	}
	e.setBody(asObject(request["postData"]))
	kind := asStringOrJSON(content["mimeType"])
	e.responseBody = harBodyText(content)
	e.static = !e.isWrite() && (slices.Contains(staticKinds, asStringOrJSON(fields["_resourceType"])) || staticType.MatchString(kind) || staticPath.MatchString(e.path))
	endless := asStringOrJSON(response["status"]) == "101" || strings.EqualFold(e.headerValue("Upgrade"), "websocket") || strings.HasPrefix(kind, "text/event-stream")
	return e, httpMethod.MatchString(e.method) && e.method != http.MethodOptions && e.method != http.MethodConnect && !endless
}

func nameValuePairs(list any) (all []formField) {
	for _, of := range asList(list) {
		o := asObject(of)
		all = append(all, formField{asStringOrJSON(o["name"]), asStringOrJSON(o["value"]), asStringOrJSON(o["fileName"]), asStringOrJSON(o["contentType"])})
	}
	return all
}

// harBodyText returns the content of a request or response body in an HTTP archive. It decodes base64, which proxies
// use for bodies that are not UTF-8.
func harBodyText(body jsonObject) string {
	text := asStringOrJSON(body["text"])
	if body["encoding"] == "base64" || body["_encoding"] == "base64" {
		if data, err := base64.StdEncoding.DecodeString(text); err == nil {
			return string(data)
		}
	}
	return text
}

func (e *harEntry) setBody(data jsonObject) {
	e.setDefaultHeader("Content-Type", asStringOrJSON(data["mimeType"]))
	switch fields := nameValuePairs(data["params"]); {
	case harBodyText(data) != "" || fields == nil:
		e.body = harBodyText(data)
	case strings.HasPrefix(strings.ToLower(e.headerValue("Content-Type")), multipartType):
		e.setMultipart(fields)
	default:
		e.setDefaultHeader("Content-Type", formType)
		e.body = urlEncodeFormFields(fields)
	}
}

// percentEncoded matches text that is already percent-encoded. Some tools decode form fields, and some do not.
var percentEncoded = regexp.MustCompile(`^[\w.~*+-]*(?:%[[:xdigit:]]{2}[\w.~*+-]*)+$`)

func urlEncodeFormFields(fields []formField) string {
	encode := func(text string) string {
		if percentEncoded.MatchString(text) {
			return text
		}
		return url.QueryEscape(text)
	}
	parts := make([]string, len(fields))
	for i, f := range fields {
		parts[i] = encode(f.name) + "=" + encode(f.value)
	}
	return strings.Join(parts, "&")
}

// guessServiceHost returns the host in an HTTP archive that is most likely the service under test. It prefers a host on
// the local network, and then one in the domain of the first page that the browser opened, which is passed as site.
// Ties go to the host with the most writes, and then the most requests.
func guessServiceHost(entries []harEntry, site string) string {
	writes, requests := map[string]int{}, map[string]int{}
	for _, e := range entries {
		if requests[e.host]++; e.isWrite() {
			writes[e.host]++
		}
	}
	nearness := func(host string) int {
		name := hostName(host)
		ip, _ := netip.ParseAddr(name)
		switch {
		case ip.IsLoopback() || ip.IsPrivate() || ip.IsUnspecified() || !strings.ContainsAny(name, ".:") || strings.HasSuffix(name, ".localhost"):
			return 2
		case parentDomain(host) == site:
			return 1
		}
		return 0
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(requests)), func(a, b string) int {
		return cmp.Or(nearness(a)-nearness(b), writes[a]-writes[b], requests[a]-requests[b])
	})
}

func hostName(host string) string { return (&url.URL{Host: strings.ToLower(host)}).Hostname() }

// parentDomain returns the last two labels of a host name, such as example.com for api.example.com.
func parentDomain(host string) string {
	labels := strings.Split(hostName(host), ".")
	return strings.Join(labels[max(len(labels)-2, 0):], ".")
}

// recordLoginTokens records the values in the response that may be tokens issued by a login.
func (e *harEntry) recordLoginTokens(tokens map[string]string) {
	if !e.isWrite() {
		return
	}
	members := web.Members(e.responseBody)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if word := "$" + name; len(members[name]) >= 16 && placeholder.FindString(word) == word && !slices.Contains(reservedPlaceholders, word) {
			tokens[members[name]] = word
		}
	}
}

// replaceLoginTokens replaces recorded tokens in headers with placeholders such as $token, because a service with a
// fresh database would reject them.
func (e *harEntry) replaceLoginTokens(tokens map[string]string) {
	for i, h := range e.headers {
		at := strings.LastIndexByte(h.value, ' ') + 1
		if word := tokens[h.value[at:]]; word != "" && !strings.EqualFold(h.name, "Content-Type") {
			e.headers[i].value = h.value[:at] + word
		}
	}
}
