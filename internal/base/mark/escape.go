package mark

import (
	"fmt"
	"net/url"
	"strings"
)

// Escape returns text escaped as the mark InJSON or InQuery requires. For any other mark, it returns text.
func Escape(mark, text string) string {
	switch mark {
	case InJSON:
		return jsonEscapes.Replace(text)
	case InQuery:
		return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
	}
	return text
}

// jsonEscapes makes only the escapes that JSON requires, unlike encoding/json.
var jsonEscapes = func() *strings.Replacer {
	pairs := []string{`"`, `\"`, `\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`}
	for c := range ' ' {
		pairs = append(pairs, string(c), fmt.Sprintf(`\u%04x`, c))
	}
	return strings.NewReplacer(pairs...)
}()
