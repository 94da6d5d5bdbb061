package httpnode

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
)

// Every value has an entity tag (RFC 9110) that depends only on the value, not on where or when it is read. If-Match
// and If-None-Match make a write conditional on the tag.

const (
	ifMatch     = "If-Match"
	ifNoneMatch = "If-None-Match"
	tagLength   = 16 // base64 characters for 12 bytes
)

// isConditional reports whether a request has If-Match or If-None-Match. The response to a write with such a header may
// reveal the stored value.
func isConditional(header http.Header) bool { return len(header[ifMatch])+len(header[ifNoneMatch]) > 0 }

// entityTag returns the tag of a value, quoted for use in a header.
func entityTag(value []byte) string {
	text := entityTagBytes(value)
	return string(text[:])
}

func entityTagBytes(value []byte) (text [2 + tagLength]byte) {
	tag := wire.TagOf(value)
	text[0], text[len(text)-1] = '"', '"'
	base64.RawURLEncoding.Encode(text[1:], tag[:])
	return text
}

// setETag sets the ETag header to the tag of value.
func setETag(w http.ResponseWriter, value []byte) {
	text := entityTagBytes(value)
	fastpath.SetHeader(w, "Etag", text[:])
}

// parseEntityTag parses an HTTP entity tag (ETag); ok is false if text is malformed. It ignores the weak prefix W/ and
// a suffix such as "-gzip", because proxies that compress responses add them. For a well-formed tag that Sequitur
// cannot have produced, it returns foreignTag.
func parseEntityTag(text string) (tag wire.Tag, ok bool) {
	text = strings.TrimPrefix(strings.TrimPrefix(text, "W/"), "w/")
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' || text == `"*"` {
		return tag, false
	}
	text = text[1 : len(text)-1]
	if len(text) > tagLength && (text[tagLength] == '-' || text[tagLength] == ';') {
		text = text[:tagLength]
	}
	decoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(decoded) != len(tag) {
		return foreignTag, true
	}
	return wire.Tag(decoded), true
}

// foreignTag represents any ETag in a request that Sequitur did not generate. It is the zero hash, which in practice
// matches no value.
var foreignTag wire.Tag

const invalidTagHint = " must be * or a quoted tag from the ETag header of a response"

// parseConditionHeader parses the request header with the given name, which is If-Match or If-None-Match. If the header
// is invalid, problem is an error message for the client.
func parseConditionHeader(header http.Header, name string) (c core.Condition, problem string) {
	if len(header[name]) == 0 {
		return c, ""
	}
	c.Asked, c.Not = true, name == ifNoneMatch
	list := strings.Join(header[name], ",")
	if strings.TrimSpace(list) == "*" {
		return c, ""
	}
	count := 0
	for text := range strings.SplitSeq(list, ",") {
		if text = strings.TrimSpace(text); text == "" { // lists may have empty elements
			continue
		}
		tag, ok := parseEntityTag(text)
		if !ok {
			return c, name + invalidTagHint
		}
		if count++; count <= wire.MaxTags {
			c.Tags = append(c.Tags, tag)
		}
	}
	if count == 0 {
		return c, name + " is empty; * or a tag is expected"
	}
	if count > wire.MaxTags {
		return c, fmt.Sprintf("%s has %d tags; at most %d are allowed", name, count, wire.MaxTags)
	}
	return c, ""
}

// parseWriteCondition parses the condition of a write from its headers.
func parseWriteCondition(header http.Header) (c core.Condition, problem string) {
	switch {
	case len(header[ifNoneMatch]) == 0:
		return parseConditionHeader(header, ifMatch)
	case len(header[ifMatch]) > 0:
		return c, ifMatch + " and " + ifNoneMatch + " cannot be combined; use one condition"
	}
	c, problem = parseConditionHeader(header, ifNoneMatch)
	if slices.Contains(c.Tags, foreignTag) { // such a tag matches no value, so the write would always succeed
		problem = ifNoneMatch + invalidTagHint
	}
	return c, problem
}

// evaluateReadPreconditions checks If-Match and If-None-Match of a GET against value, in the order of RFC 9110, section
// 13.2.2. If failed is true, the response must omit the value and have the returned status: 412 if If-Match failed, or
// 304 if If-None-Match failed.
func evaluateReadPreconditions(r *http.Request, value []byte) (status int, failed bool) {
	fails := func(name string) bool {
		c, problem := parseConditionHeader(r.Header, name)
		return c.Asked && problem == "" && !c.Holds(true, value)
	}
	if fails(ifMatch) {
		return http.StatusPreconditionFailed, true
	}
	return http.StatusNotModified, fails(ifNoneMatch)
}

// writeFailedReadConditionResponse writes the response to a read whose condition does not hold.
func (k *keyHandler) writeFailedReadConditionResponse(w http.ResponseWriter, r *http.Request, status int, response *core.Response) {
	if status == http.StatusNotModified {
		setNoStore(w)
		w.WriteHeader(status)
		return
	}
	buf := getBuffer()
	defer putBuffer(buf)
	*buf = append(appendCausalTokenField(appendError((*buf)[:0], r.Method, codeNotMet, explainFailedHeaderCondition(r, response)), response), '}')
	writeJSON(w, status, *buf)
}

// explainFailedHeaderCondition returns the error message for a request whose If-Match or If-None-Match header does not
// hold.
func explainFailedHeaderCondition(r *http.Request, response *core.Response) string {
	c, _ := parseWriteCondition(r.Header)
	return explainFailedCondition(&c, response.Value)
}

// explainFailedCondition explains why a condition does not hold for a value.
func explainFailedCondition(c *core.Condition, value []byte) string {
	switch {
	case len(value) == 0:
		return "Condition does not hold: the key does not exist"
	case len(c.Tags) == 1 && c.Tags[0] == foreignTag:
		return "Condition does not hold: the tag is not an ETag of this store"
	case !c.Not:
		return "Condition does not hold: the key has another value"
	case len(c.Tags) == 0:
		return "Condition does not hold: the key exists"
	default:
		return "Condition does not hold: the key has this value"
	}
}

// appendCurrentKeyState appends JSON fields with the key's current state to the response to a failed conditional
// write, so that the client can retry without reading the key first.
func appendCurrentKeyState(buf []byte, response *core.Response) []byte {
	if len(response.Value) == 0 {
		return appendCausalTokenField(append(buf, `,"doesExist":false`...), response)
	}
	buf = appendValueOrPlaceholder(append(buf, `,"doesExist":true,"value":`...), response.Value)
	return appendVersionFields(buf, response)
}
