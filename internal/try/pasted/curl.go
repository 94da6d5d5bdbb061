package pasted

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// The supported curl options. Each is a long name, followed by a slash and a letter if it has a short one.
const (
	// valueOptions take a value. Those from "output" on do not affect the request.
	valueOptions = `request/X url url-query header/H user/u oauth2-bearer cookie/b user-agent/A referer/e range/r
		data/d data-ascii data-binary data-raw data-urlencode json form/F form-string upload-file/T
		output/o write-out/w max-time/m connect-timeout retry retry-delay retry-max-time max-redirs limit-rate
		cacert capath cert/E key cookie-jar/c dump-header/D resolve noproxy trace trace-ascii`
	// booleanOptions take no value. Only the first two affect the request.
	booleanOptions = `get/G head/I silent/s show-error/S include/i show-headers insecure/k verbose/v location/L location-trusted fail/f fail-with-body
		compressed globoff/g no-buffer/N no-progress-meter progress-bar/# http1.0/0 http1.1 http2 http2-prior-knowledge http3 ipv4/4 ipv6/6
		path-as-is basic remote-name/O remote-header-name/J retry-connrefused retry-all-errors ssl-no-revoke tlsv1.2 tlsv1.3 disable/q`
)

// A fileReader returns the contents of a file that a curl command refers to, as in -d @FILE.
type fileReader func(name string) (string, error)

func readFile(name string) (string, error) {
	if name == "-" {
		return "", errors.New("reading from standard input is not supported; give the text or a file name")
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", name)
	}
	text, err := os.ReadFile(name)
	return string(text), err
}

// curlParser is the state of parsing a curl command.
type curlParser struct {
	rawRequest
	read        fileReader
	url         string
	data, query []string
	fields      []formField
	removed     []string // headers that curl must not add
	upload      string   // the name of the file to send as the body
	inQuery     bool     // set by --get, which sends the data in the query
	json        bool
}

// parseCurl parses the curl command at the start of text, and returns the text after it.
func parseCurl(text string, read fileReader) (r web.Request, rest string, err error) {
	var words []string
	if isWindowsCommand(text) {
		words, rest, err = splitWindowsCommand(text)
	} else {
		words, rest, err = splitPOSIX(text, true)
	}
	if err != nil {
		return r, "", err
	}
	c := curlParser{read: read}
	if err := c.parseOptions(words[1:]); err != nil {
		return r, "", err
	}
	r, err = c.buildRequest()
	return r, rest, err
}

func (c *curlParser) parseOptions(words []string) error {
	flags := pflag.NewFlagSet("curl", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	for option := range strings.FieldsSeq(valueOptions) {
		name, letter, _ := strings.Cut(option, "/")
		flags.StringP(name, letter, "", "")
	}
	for option := range strings.FieldsSeq(booleanOptions) {
		name, letter, _ := strings.Cut(option, "/")
		flags.BoolP(name, letter, false, "")
	}
	err := flags.ParseAll(words, func(f *pflag.Flag, value string) error { return c.setOption(f.Name, value) })
	for _, url := range flags.Args() {
		err = cmp.Or(err, c.setOption("url", url))
	}
	return err
}

// setOption applies a curl option to the request being built.
func (c *curlParser) setOption(name, value string) (err error) {
	if strings.HasPrefix(value, "‘") || strings.IndexAny(value, "’“”–—") == 0 && (name == "header" || name == "url") {
		return fmt.Errorf("%s begins with a typographic quote or dash; replace it with ', \" or -", firstLine(value))
	}
	switch name {
	case "get":
		c.inQuery = true
	case "head":
		c.method = http.MethodHead
	case "request":
		if c.method = strings.ToUpper(value); !httpMethod.MatchString(c.method) {
			return fmt.Errorf("%q is not an HTTP method", value)
		}
	case "url":
		if c.url != "" {
			return fmt.Errorf("the curl command has two URLs, %q and %q; a quote may be missing", firstLine(c.url), firstLine(value))
		}
		c.url = value
	case "header":
		return c.setHeaders(value)
	case "cookie":
		if value != "" && !strings.Contains(value, "=") {
			return fmt.Errorf("cookie file %s is not supported; give the cookies as NAME=VALUE", value)
		}
		c.addCookie(value)
	case "user-agent", "referer":
		c.addHeader(http.CanonicalHeaderKey(name), value)
	case "range":
		c.addHeader("Range", "bytes="+value)
	case "user":
		c.addHeader("Authorization", basicAuthHeader(value))
	case "oauth2-bearer":
		c.addHeader("Authorization", "Bearer "+value)
	case "data", "data-ascii", "data-binary", "data-raw", "json":
		if file, found := strings.CutPrefix(value, "@"); found && name != "data-raw" {
			if value, err = c.read(file); name == "data" || name == "data-ascii" {
				value = strings.NewReplacer("\r", "", "\n", "").Replace(value)
			}
		}
		c.data, c.json = append(c.data, value), c.json || name == "json"
	case "data-urlencode":
		value, err = parseDataURLEncode(value, c.read)
		c.data = append(c.data, value)
	case "url-query":
		value, err = parseDataURLEncode(value, c.read)
		c.query = append(c.query, value)
	case "form", "form-string":
		var f formField
		f, err = parseFormField(value, name == "form-string", c.read)
		c.fields = append(c.fields, f)
	case "upload-file":
		c.upload = value
		c.body, err = c.read(value)
	}
	return err
}

// setHeaders applies the value of --header: "Name: value", "Name;" for an empty header, "Name:" to suppress a header,
// or @FILE with such lines.
func (c *curlParser) setHeaders(value string) (err error) {
	lines := []string{value}
	if name, found := strings.CutPrefix(value, "@"); found {
		if value, err = c.read(name); err != nil {
			return err
		}
		lines = strings.Split(value, "\n")
	}
	for _, line := range lines {
		line = strings.TrimSpace(line)
		switch name, value, found := strings.Cut(line, ":"); {
		case line == "":
		case !found && strings.HasSuffix(line, ";"):
			c.addHeader(strings.TrimSuffix(line, ";"), "")
		case !found:
			return fmt.Errorf("invalid header %q; want 'Name: value'", firstLine(line))
		case value == "":
			c.removed = append(c.removed, strings.ToLower(name))
		default:
			c.addHeader(name, value)
		}
	}
	return nil
}

// removeGlobEscapes removes the backslashes that browsers add to keep curl from treating brackets and braces in a URL
// as ranges.
var removeGlobEscapes = strings.NewReplacer(`\[`, "[", `\]`, "]", `\{`, "{", `\}`, "}")

func (c *curlParser) buildRequest() (r web.Request, err error) {
	if c.urlParts, err = parseURL(removeGlobEscapes.Replace(c.url)); err != nil {
		return r, err
	}
	c.addQuery(strings.Join(c.query, "&"))
	data := strings.Join(c.data, "&")
	switch {
	case c.data != nil && c.fields != nil:
		return r, errors.New("--data and --form cannot be combined")
	case c.upload != "":
		if c.method = cmp.Or(c.method, http.MethodPut); strings.HasSuffix(c.path, "/") {
			c.path += filepath.Base(c.upload)
		}
	case c.fields != nil:
		c.method = cmp.Or(c.method, http.MethodPost)
		c.setMultipart(c.fields)
	case c.inQuery:
		c.addQuery(data)
	case c.data != nil:
		c.method, c.body = cmp.Or(c.method, http.MethodPost), data
		c.setDefaultContentType()
	}
	if c.recorded = strings.HasPrefix(c.headerValue("User-Agent"), "Mozilla/") || c.headerIndex("Sec-Fetch-Mode") >= 0 || c.headerIndex("Sec-Ch-Ua") >= 0; c.recorded {
		c.fixBrowserEscapes()
	}
	return c.toRequest(), nil
}

func (c *curlParser) setDefaultContentType() {
	switch {
	case slices.Contains(c.removed, "content-type"):
	case c.json:
		c.setDefaultHeader("Content-Type", jsonType)
		c.setDefaultHeader("Accept", jsonType)
	case startOfJSON.MatchString(c.body):
		c.setDefaultHeader("Content-Type", jsonType)
	case strings.Contains(c.body, "="):
		c.setDefaultHeader("Content-Type", formType)
	}
}

// fixBrowserEscapes corrects the escaping mistakes that Firefox and Safari make when they copy a command for a POSIX
// shell.
func (c *curlParser) fixBrowserEscapes() {
	for _, text := range []*string{&c.path, &c.body} {
		if strings.Count(*text, "^&") == strings.Count(*text, "&") { // Firefox 140 escapes as for Windows
			*text = strings.ReplaceAll(*text, "^&", "&")
		}
	}
	var b strings.Builder
	for rest := c.body; rest != ""; {
		letter, size := utf8.DecodeRuneInString(rest)
		if size == 1 {
			letter = rune(rest[0]) // browsers write é as \xe9, but sent it as UTF-8
		}
		b.WriteRune(letter)
		rest = rest[size:]
	}
	if kind := c.headerValue("Content-Type"); !strings.Contains(kind, "octet-stream") && !strings.Contains(kind, "proto") && c.upload == "" && c.fields == nil {
		c.body = b.String()
	}
}
