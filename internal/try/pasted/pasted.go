package pasted

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// ParseRequest parses a line such as "PUT /value hello", a curl command, or a fetch call. Files that a curl command
// names are read relative to the current directory.
func ParseRequest(line string) (web.Request, error) {
	line = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff"))
	if !commandPrefix.MatchString(line) {
		return parsePlainRequest(line)
	}
	r, rest, err := parseFirstRequest(line, readFile)
	if rest = skipBlanksAndComments(rest); err == nil && rest != "" {
		return r, fmt.Errorf("unexpected %q after the request; pass each request separately, or end the previous line with a backslash", firstLine(rest))
	}
	return r, err
}

// ParseFile parses an OpenAPI description, an HTTP archive, or a sequence of requests in the forms that ParseRequest
// accepts. The data may be in UTF-8 or UTF-16.
func ParseFile(data []byte) (web.Requests, error) { return parseFile(data, readFile) }

func parseFile(data []byte, read fileReader) (all web.Requests, err error) {
	text, err := DecodeText(data)
	if err != nil {
		return nil, err
	}
	if isJSONOrOpenAPI(text) {
		return parseHAROrOpenAPI(text)
	}
	for rest := skipBlanksAndComments(text); rest != ""; {
		r, after, err := parseFirstRequest(rest, read)
		if err != nil {
			return nil, fmt.Errorf("line %d, %q: %w", lineNumberAt(text, len(text)-len(rest)), firstLine(rest), err)
		}
		all, rest = append(all, r), skipBlanksAndComments(after)
	}
	if len(all) == 0 {
		return nil, errors.New("the file contains no requests; write one per line, such as PUT /value hello")
	}
	return all, nil
}

// DecodeText returns the text of a file in UTF-8, with LF line endings and without a byte order mark.
func DecodeText(data []byte) (string, error) {
	in, err := lines.NewUTF8Reader(bufio.NewReader(bytes.NewReader(data)))
	if err != nil {
		return "", err
	}
	text, _ := io.ReadAll(in) // the only possible error is an incomplete last character
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimLeft(string(text), "\ufeff")), nil
}

var (
	// commandPrefix matches an optional shell prompt and the name of the command that sends the request.
	commandPrefix = regexp.MustCompile(`^(?:[$%>][ \t]+)?(?i:(curl(?:\.exe)?)(?:[\s\x{a0}]|$)|(?:await\s+)?(fetch)\s*\(|(\$session\b|Invoke-(?:WebRequest|RestMethod)\b|iwr\s|irm\s))`)
	// blankOrComment matches empty lines, comments and Markdown fences.
	blankOrComment = regexp.MustCompile("^(?:[\\s\\x{a0}\\x{feff}]+|(?:#|//[ \t]|```).*)*")
	// continuedLine matches a line and its backslash continuations.
	continuedLine = regexp.MustCompile(`^(?:.*\\\n)*.*`)
	httpMethod    = regexp.MustCompile(`^[A-Z][A-Z_-]*$`)

	errPowerShell = errors.New(`PowerShell commands are not supported; use "Copy as cURL" for bash or cmd`)
)

func skipBlanksAndComments(text string) string { return text[len(blankOrComment.FindString(text)):] }

func lineNumberAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }

// firstLine returns the first line of text, truncated for use in an error message.
func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	if short := fmt.Sprintf("%.60s", line); short != line {
		return short + "…"
	}
	return line
}

// parseFirstRequest parses the request at the start of text, and returns the text after it.
func parseFirstRequest(text string, read fileReader) (r web.Request, rest string, err error) {
	switch at := commandPrefix.FindStringSubmatchIndex(text); {
	case at == nil:
		line := continuedLine.FindString(text)
		r, err = parsePlainRequest(strings.ReplaceAll(line, "\\\n", " "))
		return r, text[len(line):], err
	case at[2] >= 0:
		return parseCurl(text[at[2]:], read)
	case at[4] >= 0:
		return parseFetchCall(text[at[1]:])
	}
	return r, "", errPowerShell
}

// parsePlainRequest parses a line that consists of a method, a path and a body.
func parsePlainRequest(line string) (r web.Request, err error) {
	r.Method, line = cutWord(line)
	r.Path, r.Body = cutWord(line)
	if r.Path == "" {
		r.Method, r.Path = http.MethodGet, r.Method
	}
	if urlScheme.MatchString(r.Path) {
		address, err := parseURL(r.Path)
		if err != nil {
			return web.Request{}, err
		}
		r.Path = address.path
	}
	if !httpMethod.MatchString(r.Method) || !strings.HasPrefix(r.Path, "/") {
		return web.Request{}, errors.New("cannot parse the request; want a request such as PUT /value hello, or a curl command")
	}
	if r.Body == "HTTP/1.1" { // copied from an access log
		r.Body = ""
	}
	return WithJSONContentType(r), nil
}

func cutWord(text string) (word, rest string) {
	text = strings.TrimSpace(text)
	if at := strings.IndexAny(text, " \t\r\n\u00a0"); at >= 0 {
		return text[:at], strings.TrimSpace(text[at:])
	}
	return text, ""
}

var (
	startOfJSON = regexp.MustCompile(`^\s*(?:\{|\[\s*[{"])`)
	contentType = regexp.MustCompile(`(?im)^content-type:`)
)

// WithJSONContentType adds a JSON Content-Type header to r if the body looks like JSON and r has no such header.
func WithJSONContentType(r web.Request) web.Request {
	if startOfJSON.MatchString(r.Body) && !contentType.MatchString(r.Header) {
		r.Header += "Content-Type: " + jsonType + "\n"
	}
	return r
}
