package pasted

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// File reads an OpenAPI description, an HTTP archive, or a request from each line. A line that ends with a backslash goes on in the next one.
func File(data []byte) (all web.Requests, err error) {
	text := string(data)
	if isOpenAPI(text) {
		return parseOpenAPI(text)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		return parseHAR(text)
	}
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(text, "\\\n", " ")
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		r, err := Request(line)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no request in it; write one a line, like: PUT /value hello")
	}
	return all, nil
}

// Request reads "PUT /value hello", or a line of curl.
func Request(line string) (web.Request, error) {
	if rest, ok := strings.CutPrefix(line, "curl "); ok {
		return parseCurl(rest)
	}
	method, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	path, body, _ := strings.Cut(strings.TrimSpace(rest), " ")
	if strings.HasPrefix(method, "/") && rest == "" {
		method, path = http.MethodGet, method
	}
	if method != strings.ToUpper(method) || !strings.HasPrefix(path, "/") {
		return web.Request{}, fmt.Errorf("write it like PUT /value hello, or as a line of curl")
	}
	return WithType(web.Request{Method: method, Path: path, Body: strings.TrimSpace(body)}), nil
}

// WithType adds that a body is JSON, if it is and nothing else is said.
func WithType(r web.Request) web.Request {
	if strings.HasPrefix(r.Body, "{") && !strings.Contains(strings.ToLower(r.Header), "content-type:") {
		r.Header += "Content-Type: application/json\n"
	}
	return r
}

var (
	// Those of curl that say what is asked for and have a value, by their long names.
	telling = map[string]string{
		"-X": "--request", "-d": "--data", "-H": "--header", "-u": "--user", "-b": "--cookie", "-A": "--user-agent",
		"--data-raw": "--data", "--data-binary": "--data", "--data-ascii": "--data",
	}
	known = []string{"--request", "--data", "--header", "--user", "--cookie", "--user-agent", "--data-urlencode", "--json", "--url"}
	// Those that have a value and change nothing here.
	mute = []string{"-o", "--output", "-w", "--write-out", "-m", "--max-time", "--connect-timeout", "--retry", "--cacert"}
	// Those without a value that change nothing here.
	silentFlags = "sSikvLfgN#"
	longSilent  = []string{"--silent", "--show-error", "--include", "--insecure", "--verbose", "--location", "--fail", "--compressed", "--globoff", "--no-buffer"}
)

// curl is a call of curl, as far as it was read.
type curl struct {
	request web.Request
	data    []string
	address string
	get     bool // what is data goes into the query
}

// parseCurl reads the arguments of curl.
func parseCurl(line string) (r web.Request, err error) {
	arguments, err := Words(line)
	if err != nil {
		return r, err
	}
	var c curl
	for len(arguments) > 0 {
		if arguments, err = c.option(arguments); err != nil {
			return r, err
		}
	}
	return c.finish()
}

// option reads the first argument, and its value. It returns the others.
func (c *curl) option(arguments []string) (others []string, err error) {
	name, others := arguments[0], arguments[1:]
	value, given := "", false
	if strings.HasPrefix(name, "--") {
		name, value, given = strings.Cut(name, "=")
	} else if len(name) > 2 && name[0] == '-' && (telling[name[:2]] != "" || slices.Contains(mute, name[:2])) {
		name, value, given = name[:2], name[2:], true
	}
	name = cmp.Or(telling[name], name)
	switch {
	case slices.Contains(known, name) || slices.Contains(mute, name):
		if !given {
			if len(others) == 0 {
				return nil, fmt.Errorf("%s needs a value", name)
			}
			value, others = others[0], others[1:]
		}
		return others, c.set(name, value)
	case name == "-G" || name == "--get":
		c.get = true
	case name == "-I" || name == "--head":
		c.request.Method = http.MethodHead
	case slices.Contains(longSilent, name) || strings.HasPrefix(name, "-") && len(name) > 1 && strings.Trim(name[1:], silentFlags) == "":
	case strings.HasPrefix(name, "-"):
		return nil, fmt.Errorf("%s is an option of curl that is not known here; leave it out", name)
	default:
		c.address = name
	}
	return others, nil
}

// set takes an option that has a value.
func (c *curl) set(name, value string) error {
	r := &c.request
	switch name {
	case "--request":
		r.Method = strings.ToUpper(value)
	case "--url":
		c.address = value
	case "--header":
		r.Header += value + "\n"
	case "--cookie":
		r.Header += "Cookie: " + value + "\n"
	case "--user-agent":
		r.Header += "User-Agent: " + value + "\n"
	case "--user":
		r.Header += "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(value)) + "\n"
	case "--json":
		r.Header += "Content-Type: application/json\nAccept: application/json\n"
		c.data = append(c.data, value)
	case "--data-urlencode":
		key, text, _ := strings.Cut(value, "=")
		c.data = append(c.data, key+"="+url.QueryEscape(text))
	case "--data":
		if strings.HasPrefix(value, "@") {
			return fmt.Errorf("-d %s reads a file; write what is in it", value)
		}
		c.data = append(c.data, value)
	}
	return nil
}

// finish makes the request.
func (c *curl) finish() (r web.Request, err error) {
	r = c.request
	if r.Path, err = pathOf(c.address); err != nil {
		return r, err
	}
	body := strings.Join(c.data, "&")
	switch {
	case len(c.data) == 0:
	case c.get:
		r.Path += map[bool]string{true: "&", false: "?"}[strings.Contains(r.Path, "?")] + body
	default:
		r.Body, r.Method = body, cmp.Or(r.Method, http.MethodPost)
		if strings.Contains(body, "=") && !strings.Contains(strings.ToLower(r.Header), "content-type:") {
			r.Header += "Content-Type: application/x-www-form-urlencoded\n" // as curl says of any body
		}
	}
	return r, nil
}

// pathOf is the path and the query of an address, whatever its host.
func pathOf(address string) (string, error) {
	if address == "" {
		return "", fmt.Errorf("it has no address")
	}
	if !strings.Contains(address, "://") && !strings.HasPrefix(address, "/") {
		address = "http://" + address
	}
	_, path, found := strings.Cut(address, "://")
	if !found {
		path = address
	}
	at := strings.IndexAny(path, "/?")
	if at < 0 {
		return "/", nil
	}
	path, _, _ = strings.Cut(path[at:], "#")
	if path[0] == '?' {
		path = "/" + path
	}
	return path, nil
}
