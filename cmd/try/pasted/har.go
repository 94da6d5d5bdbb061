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

// An entry of an HTTP archive is a request and what became of it.
type entry struct {
	draft
	static       bool   // it gets a part of a page: a script, a style, a picture
	responseBody string // the body of the answer
}

// parseHAR reads the requests that went to the service, each once.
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
		return nil, errors.New("there is no request in it")
	}
	site := siteOf(entries[0].host)
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.static && !written[e.path] })
	if len(entries) == 0 {
		return nil, errors.New("all its requests get scripts, styles or pictures; record some that read and write data")
	}
	host, seen := serviceHost(entries, site), map[web.Request]bool{}
	tokens := map[string]string{} // the names of what answers gave, by its text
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

// parseEntry leaves out what no client can ask again: preflights, tunnels, sockets, streams, and addresses such as data:.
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

// contentOf is the text of a body. Proxies write one that is not UTF-8 in base64.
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

// encoded is a text with escapes and with nothing that needs one. Some tools decode the fields of a form, and some do not.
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

// serviceHost is the host that the recording is about. One on the local network comes before one of the site that was
// opened first, and that before all others. Among equals it is the one that gets most writes, and then most requests.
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

// siteOf is the last two labels of a name.
func siteOf(host string) string {
	labels := strings.Split(hostName(host), ".")
	return strings.Join(labels[max(len(labels)-2, 0):], ".")
}

// recordTokens remembers what a login may have given.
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

// useTokens puts $token and its like in the place of a recorded one, which a service with new data would refuse.
func (e *entry) useTokens(tokens map[string]string) {
	for i, h := range e.headers {
		at := strings.LastIndexByte(h.value, ' ') + 1
		if word := tokens[h.value[at:]]; word != "" && !strings.EqualFold(h.name, "Content-Type") {
			e.headers[i].value = h.value[:at] + word
		}
	}
}
