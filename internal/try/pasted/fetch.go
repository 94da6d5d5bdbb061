package pasted

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var errJavaScript = errors.New(`JavaScript is not evaluated; the arguments of fetch must be JSON, as produced by "Copy as fetch"`)

// parseFetchCall parses the arguments and the closing parenthesis of a fetch call.
func parseFetchCall(text string) (r web.Request, rest string, err error) {
	var location string
	var options struct {
		Method, Body string
		Headers      map[string]string
	}
	if rest, err = decodeLeadingJSON(text, &location); err != nil {
		return r, "", err
	}
	if after, found := strings.CutPrefix(rest, ","); found {
		if rest, err = decodeLeadingJSON(after, &options); err != nil {
			return r, "", err
		}
	}
	rest, closed := strings.CutPrefix(rest, ")")
	if !closed {
		return r, "", errJavaScript
	}
	d := rawRequest{method: strings.ToUpper(cmp.Or(options.Method, http.MethodGet)), body: options.Body, recorded: true}
	if !httpMethod.MatchString(d.method) {
		return r, "", fmt.Errorf("%q is not an HTTP method", options.Method)
	}
	if d.urlParts, err = parseURL(location); err != nil {
		return r, "", err
	}
	for _, name := range slices.Sorted(maps.Keys(options.Headers)) {
		d.addHeader(name, options.Headers[name])
	}
	return WithJSONContentType(d.toRequest()), strings.TrimLeft(rest, "; "), nil
}

func decodeLeadingJSON(text string, into any) (rest string, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	if decoder.Decode(into) != nil {
		return "", errJavaScript
	}
	return strings.TrimLeft(text[decoder.InputOffset():], " \t\r\n"), nil
}
