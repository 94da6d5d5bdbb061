package pasted

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// An entry is a request and its response in an HTTP archive.
type entry struct {
	draft
	static       bool   // the request fetches a static asset: a script, a style sheet, an image
	responseBody string // the response body
}

// parseHAR returns the distinct requests that were sent to the service.
func parseHAR(recorded []any) (all web.Requests, err error) {
	var entries []entry
	written := map[string]bool{}
	for _, of := range recorded {
		if e, ok := parseEntry(asObject(of)); ok {
			entries = append(entries, e)
			written[e.path] = written[e.path] || e.writes()
		}
	}
	if len(entries) == 0 {
		return nil, errors.New("the archive contains no requests")
	}
	site := siteOf(entries[0].host)
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.static && !written[e.path] })
	if len(entries) == 0 {
		return nil, errors.New("the archive has only requests for scripts, styles or images; record some that read and write data")
	}
	host, seen := serviceHost(entries, site), map[web.Request]bool{}
	tokens := map[string]string{} // maps a token from a response to its placeholder
	for _, e := range entries {
		if e.host != host {
			continue
		}
		e.useTokens(tokens)
		if r := e.request(); !seen[r] {
			all, seen[r] = append(all, r), true
		}
		e.recordTokens(tokens)
	}
	return all, nil
}

func (e *entry) writes() bool { return e.method != http.MethodGet && e.method != http.MethodHead }

var (
	staticKinds = strings.Fields("image stylesheet script font media manifest texttrack")
	staticType  = regexp.MustCompile(`(?i)^(?:image|font|audio|video)/|^text/css|javascript|font-|/wasm`)
	staticPath  = regexp.MustCompile(`(?i)^[^?]*\.(?:m?js|css|map|ico|png|jpe?g|gif|svg|webp|avif|woff2?|ttf|otf|webmanifest)(?:\?|$)`)
)

// parseEntry parses one entry. ok is false for requests that cannot be replayed: preflights, tunnels, WebSockets,
// event streams, and URLs such as data:.
func parseEntry(of object) (e entry, ok bool) {
	request, response := asObject(of["request"]), asObject(of["response"])
	content, location := asObject(response["content"]), asText(request["url"])
	e.method, e.recorded, e.literal = strings.ToUpper(cmp.Or(asText(request["method"]), http.MethodGet)), true, true
	var err error
	if e.address, err = parseAddress(location); err != nil || !scheme.MatchString(location) && !strings.HasPrefix(location, "/") {
		return e, false
	}
	for _, h := range pairs(request["headers"]) {
		if strings.EqualFold(h.name, "Cookie") {
			e.addCookie(h.value)
		} else {
			e.add(h.name, h.value)
		}
	}
	if e.find("Cookie") < 0 {
		for _, cookie := range pairs(request["cookies"]) {
			e.addCookie(cookie.name + "=" + cookie.value)
		}
	}
	if !strings.Contains(e.path, "?") {
		e.addQuery(encodeFields(pairs(request["queryString"])))
	}
	e.setBody(asObject(request["postData"]))
	kind := asText(content["mimeType"])
	e.responseBody = contentOf(content)
	e.static = !e.writes() && (slices.Contains(staticKinds, asText(of["_resourceType"])) || staticType.MatchString(kind) || staticPath.MatchString(e.path))
	endless := asText(response["status"]) == "101" || strings.EqualFold(e.get("Upgrade"), "websocket") || strings.HasPrefix(kind, "text/event-stream")
	return e, method.MatchString(e.method) && e.method != http.MethodOptions && e.method != http.MethodConnect && !endless
}

func pairs(list any) (all []field) {
	for _, of := range asList(list) {
		o := asObject(of)
		all = append(all, field{asText(o["name"]), asText(o["value"]), asText(o["fileName"]), asText(o["contentType"])})
	}
	return all
}

// contentOf returns the text of a body. Proxies store a body that is not UTF-8 in base64.
func contentOf(body object) string {
	text := asText(body["text"])
	if body["encoding"] == "base64" || body["_encoding"] == "base64" {
		if data, err := base64.StdEncoding.DecodeString(text); err == nil {
			return string(data)
		}
	}
	return text
}

func (e *entry) setBody(data object) {
	e.setDefault("Content-Type", asText(data["mimeType"]))
	switch fields := pairs(data["params"]); {
	case contentOf(data) != "" || fields == nil:
		e.body = contentOf(data)
	case strings.HasPrefix(strings.ToLower(e.get("Content-Type")), multipartType):
		e.setMultipart(fields)
	default:
		e.setDefault("Content-Type", formType)
		e.body = encodeFields(fields)
	}
}

// encoded matches text that is already percent-encoded. Some tools decode form fields, and some do not.
var encoded = regexp.MustCompile(`^[\w.~*+-]*(?:%[[:xdigit:]]{2}[\w.~*+-]*)+$`)

func encodeFields(fields []field) string {
	encode := func(text string) string {
		if encoded.MatchString(text) {
			return text
		}
		return url.QueryEscape(text)
	}
	parts := make([]string, len(fields))
	for i, f := range fields {
		parts[i] = fmt.Sprintf("%s=%s", encode(f.name), encode(f.value))
	}
	return strings.Join(parts, "&")
}

// serviceHost returns the host of the service under test. It prefers a host on the local network, and then one on the
// site that was opened first. Ties go to the host with the most writes, and then the most requests.
func serviceHost(entries []entry, site string) string {
	writes, requests := map[string]int{}, map[string]int{}
	for _, e := range entries {
		if requests[e.host]++; e.writes() {
			writes[e.host]++
		}
	}
	nearness := func(host string) int {
		name := hostName(host)
		ip, _ := netip.ParseAddr(name)
		switch {
		case ip.IsLoopback() || ip.IsPrivate() || ip.IsUnspecified() || !strings.ContainsAny(name, ".:") || strings.HasSuffix(name, ".localhost"):
			return 2
		case siteOf(host) == site:
			return 1
		}
		return 0
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(requests)), func(a, b string) int {
		return cmp.Or(nearness(a)-nearness(b), writes[a]-writes[b], requests[a]-requests[b])
	})
}

func hostName(host string) string { return (&url.URL{Host: strings.ToLower(host)}).Hostname() }

// siteOf returns the last two labels of a host name.
func siteOf(host string) string {
	labels := strings.Split(hostName(host), ".")
	return strings.Join(labels[max(len(labels)-2, 0):], ".")
}

// recordTokens records the values in the response that may be tokens issued by a login.
func (e *entry) recordTokens(tokens map[string]string) {
	if !e.writes() {
		return
	}
	members := web.Members(e.responseBody)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if word := "$" + name; len(members[name]) >= 16 && placeholder.FindString(word) == word && !slices.Contains(reserved, word) {
			tokens[members[name]] = word
		}
	}
}

// useTokens replaces recorded tokens in headers with placeholders such as $token, because a service with a fresh
// database would reject them.
func (e *entry) useTokens(tokens map[string]string) {
	for i, h := range e.headers {
		at := strings.LastIndexByte(h.value, ' ') + 1
		if word := tokens[h.value[at:]]; word != "" && !strings.EqualFold(h.name, "Content-Type") {
			e.headers[i].value = h.value[:at] + word
		}
	}
}
