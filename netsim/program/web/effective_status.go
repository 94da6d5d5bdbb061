//go:build !js && !wasip1

package web

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// mayContainError is a fast check, without parsing JSON, for whether a response body might report an error. The
// substrings are parts of "error", "message" and "msg" that match with either capitalization.
func mayContainError(body string) bool {
	const longest = 2000
	return len(body) <= longest && strings.HasPrefix(body, "{") && slices.ContainsFunc([]string{"false", "rr", "fail", "essage", "sg"}, func(part string) bool {
		return strings.Contains(body, part)
	})
}

// Status returns the effective status of a response. Some services always respond with 200 and report errors in the
// body: {"code":500,"message":"…"}, {"success":false}. That counts as 500, or as 401 if the body has that code.
func Status(response program.Message) int {
	var members map[string]any
	if response.Status/100 != 2 || !mayContainError(response.Body) || json.Unmarshal([]byte(response.Body), &members) != nil {
		return response.Status
	}
	failed, explained, code := false, false, 0.0
	for name, value := range members {
		name = strings.ToLower(name)
		explained = explained || strings.Contains(name, "message") || strings.Contains(name, "msg")
		switch value := value.(type) {
		case bool:
			failed = failed || !value && (name == "success" || name == "ok") || value && name == "error"
		case string:
			failed = failed || value != "" && (name == "error" || name == "err") || name == "status" && (value == "error" || value == "fail")
		case float64:
			if strings.HasSuffix(name, "code") || name == "status" || name == "errno" {
				code = max(code, value, -1000*value)
			}
		case map[string]any:
			failed = failed || name == "error" && len(value) > 0
		case []any:
			failed = failed || name == "errors" && len(value) > 0
		}
	}
	switch {
	case explained && code == http.StatusUnauthorized:
		return http.StatusUnauthorized
	case failed || explained && code >= http.StatusBadRequest:
		return http.StatusInternalServerError
	}
	return response.Status
}

// Wording returns the part of an error body that is common to errors of one kind: its first words, without IDs and
// values.
func Wording(body string) string {
	const most, longest = 12, 16 // number of words, and bytes per word
	all := strings.FieldsFunc(body, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '-' })
	all = slices.DeleteFunc(all, func(word string) bool { return len(word) > longest || strings.ContainsAny(word, "0123456789") })
	return strings.Join(all[:min(most, len(all))], " ")
}

// isAbsentResponse reports whether a response matches the request's Absent status and wording.
func (r *Request) isAbsentResponse(response program.Message) bool {
	return response.Status != 0 && response.Status == r.Absent && (r.Says == "" || r.Says == Wording(response.Body))
}

// responseOf returns the response of a call, with its effective Status. The status is 0 if there was no response.
func responseOf(c *lab.Call) program.Message {
	response, _ := c.Answer.(program.Message)
	response.Status = Status(response)
	return response
}
