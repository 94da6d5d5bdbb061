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

var errScript = errors.New(`JavaScript is not evaluated; the arguments of fetch must be JSON, as produced by "Copy as fetch"`)

// parseFetch parses the arguments and the closing parenthesis of a fetch call.
func parseFetch(text string) (r web.Request, rest string, err error) {
	var location string
	var options struct {
		Method, Body string
		Headers      map[string]string
	}
	if rest, err = cutJSON(text, &location); err != nil {
		return r, "", err
	}
	if after, found := strings.CutPrefix(rest, ","); found {
		if rest, err = cutJSON(after, &options); err != nil {
			return r, "", err
		}
	}
	rest, closed := strings.CutPrefix(rest, ")")
	if !closed {
		return r, "", errScript
	}
	d := draft{method: strings.ToUpper(cmp.Or(options.Method, http.MethodGet)), body: options.Body, recorded: true}
	if !method.MatchString(d.method) {
		return r, "", fmt.Errorf("%q is not an HTTP method", options.Method)
	}
	if d.address, err = parseAddress(location); err != nil {
		return r, "", err
	}
	for _, name := range slices.Sorted(maps.Keys(options.Headers)) {
		d.add(name, options.Headers[name])
	}
	return WithType(d.request()), strings.TrimLeft(rest, "; "), nil
}

func cutJSON(text string, into any) (rest string, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	if decoder.Decode(into) != nil {
		return "", errScript
	}
	return strings.TrimLeft(text[decoder.InputOffset():], " \t\r\n"), nil
}
