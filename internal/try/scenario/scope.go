package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/hurl"
)

// generatedVariables maps the variables whose values try generates to the placeholders of package web.
var generatedVariables = map[string]string{"value": "$value", "number": "$number", "client": "$client", "newUuid": "$newid"}

// A binding is the meaning of a variable: a constant, or a placeholder of package web.
type binding struct {
	text     string
	dynamic  bool
	captured bool // the value comes from a response, so it may need escaping
	entry    int  // the entry that generates the value of a variable from [Options]
}

// A capture is a value that an entry provides to later ones.
type capture struct {
	Capture
	entry   int
	queries []string // as in web.Request.Captures
}

// A scope holds the variables of a file at the current entry.
type scope struct {
	*report
	getenv   func(string) (string, bool)
	oldDraft bool
	defined  map[string]binding
	captures []capture
	entry    int
	usedUUID bool           // by the current entry
	firstUse map[string]int // the first entry with each generated placeholder
}

func newScope(r *report, getenv func(string) (string, bool), oldDraft bool) *scope {
	return &scope{report: r, getenv: getenv, oldDraft: oldDraft, defined: map[string]binding{}, firstUse: map[string]int{}}
}

func (s *scope) endEntry() { s.entry, s.usedUUID = s.entry+1, false }

var (
	notInName = regexp.MustCompile(`\W`)
	// reservedName matches the names that package web generates, or does not recognize as placeholders.
	reservedName = regexp.MustCompile(`^(value|number|[^A-Za-z]|(client|newid)?$)`)
)

// capture binds a variable to a part of the response to an entry. Each capture gets a placeholder of its own, so that a
// request keeps its meaning when a later one captures the same name, and the two run in another order.
func (s *scope) capture(name string, entry int, queries ...string) {
	base := notInName.ReplaceAllString(name, "_")
	if reservedName.MatchString(base) {
		base = "the_" + base
	}
	placeholder := "$" + base
	for n := 2; s.isCaptured(placeholder); n++ {
		placeholder = fmt.Sprint("$", base, "_", n)
	}
	s.captures = append(s.captures, capture{Capture{name, placeholder}, entry, queries})
	s.defined[name] = binding{text: placeholder, dynamic: true, captured: true}
}

func (s *scope) isCaptured(placeholder string) bool {
	return slices.ContainsFunc(s.captures, func(c capture) bool { return c.Placeholder == placeholder })
}

// define applies the option "variable: NAME=VALUE".
func (s *scope) define(option hurl.Pair) {
	name, rest, found := "", "", false
	if len(option.Value) > 0 && option.Value[0].Kind == hurl.Text {
		name, rest, found = strings.Cut(option.Value[0].Text, "=")
	}
	if !found {
		s.fail(option.Pos, "want variable: NAME=VALUE")
		return
	}
	name, rest = strings.TrimSpace(name), strings.TrimLeft(rest, " \t")
	value := option.Value[1:]
	if rest == "" && len(value) == 1 && value[0].Kind == hurl.Variable {
		b := s.use(value[0])
		if b.dynamic && !b.captured && b.text != "$value" && b.text != "$newid" {
			s.fail(option.Pos, "the option variable is not supported with this value; it can hold a capture, {{value}} or the request's first {{newUuid}}")
		}
		b.entry = s.entry
		s.defined[name] = b
		return
	}
	s.defined[name] = binding{text: s.typed(option.Pos, name, rest+s.constant(value, "a longer value of the option variable"))}
}

var (
	anyNumber    = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
	normalNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d*[1-9]|\.0)?$`)
)

// typed returns the text of a value whose type Hurl infers.
func (s *scope) typed(at hurl.Pos, name, value string) string {
	switch {
	case len(value) > 1 && value[0] == '"' && strings.HasSuffix(value, `"`):
		return value[1 : len(value)-1]
	case strings.HasPrefix(value, `"`):
		s.fail(at, "the value of %s has no closing quote", name)
	case anyNumber.MatchString(value) && !normalNumber.MatchString(value):
		s.fail(at, "the value of %s is a number that Hurl would reformat, which is not supported; put it in double quotes", name)
	}
	return value
}

// lookup returns the meaning of a variable, and reports whether it has one.
func (s *scope) lookup(variable hurl.Part) (binding, bool) {
	name := variable.Text
	if b, found := s.defined[name]; found {
		if b.dynamic && !b.captured && b.entry < s.entry {
			s.capture(name, b.entry, "request "+b.text)
		}
		return s.defined[name], true
	}
	if placeholder := generatedVariables[name]; placeholder != "" {
		return binding{text: placeholder, dynamic: true}, true
	}
	for _, prefix := range []string{"HURL_SECRET_", "HURL_VARIABLE_", "HURL_"} {
		if value, found := s.getenv(prefix + name); found {
			if prefix == "HURL_VARIABLE_" {
				value = s.typed(variable.Pos, prefix+name, value)
			}
			return binding{text: value}, true
		}
	}
	return binding{}, false
}

// use is like lookup for a variable that must have a meaning.
func (s *scope) use(variable hurl.Part) binding {
	b, found := s.lookup(variable)
	switch name := variable.Text; {
	case !found && (name == "newDate" || name == "getEnv"):
		s.fail(variable.Pos, "the function %s is not supported", name)
	case !found:
		s.fail(variable.Pos, "{{%s}} is not defined; capture it in an earlier request, or set the environment variable HURL_VARIABLE_%[1]s or HURL_SECRET_%[1]s", name)
	case name == "newUuid" && b.text == "$newid":
		if s.usedUUID && !s.oldDraft {
			b.text += mark.Another
		}
		s.usedUUID = true
	}
	if _, seen := s.firstUse[b.text]; b.dynamic && !seen {
		s.firstUse[b.text] = s.entry
	}
	return b
}

// constant returns the text of a template that must be known before any request. place names it for the error.
func (s *scope) constant(t hurl.Template, place string) string {
	var b strings.Builder
	for _, part := range t {
		switch part.Kind {
		case hurl.Variable:
			value := s.use(part)
			b.WriteString(value.text)
			if value.dynamic {
				s.fail(part.Pos, "{{%s}} is not supported in %s, because its value varies", part.Text, place)
			}
		case hurl.Expression:
			s.warnOfExpression(part)
			b.WriteString(part.Text)
		default:
			b.WriteString(part.Text)
		}
	}
	return b.String()
}

// warnOfExpression warns that a placeholder of several words is text, as it was in release 0.5.0.
func (s *scope) warnOfExpression(part hurl.Part) {
	if !s.oldDraft {
		s.warn(part.Pos, "try treats %s as text, because it has several words; Hurl would read a placeholder", part.Text)
	}
}

// expand returns a template of package web for t. escaping is mark.InJSON, mark.InQuery or "", and applies to all of t.
func (s *scope) expand(t hurl.Template, escaping string) string {
	var out templateBuilder
	for _, part := range t {
		switch part.Kind {
		case hurl.Variable:
			b := s.use(part)
			inner := escaping
			if part.InString && !(s.oldDraft && strings.Contains(part.Text, "_ENCODED_")) {
				inner = mark.InJSON
			}
			switch {
			case b.captured:
				out.placeholder(b.text + inner)
			case b.dynamic:
				out.placeholder(b.text)
			default:
				out.literal(mark.Escape(inner, b.text))
			}
		case hurl.Expression:
			s.warnOfExpression(part)
			out.literal(mark.Escape(escaping, part.Text))
		case hurl.Text:
			s.expandText(&out, part, escaping)
		default:
			out.literal(mark.Escape(escaping, part.Text))
		}
	}
	if out.reserved {
		s.fail(t[0].Pos, "the noncharacter U+FDEF is not supported")
	}
	return out.String()
}

var dollarName = regexp.MustCompile(`\$[A-Za-z]\w*`)

// expandText adds text, which is literal except for the placeholders that the drafts of release 0.5.0 left in it.
func (s *scope) expandText(out *templateBuilder, part hurl.Part, escaping string) {
	done := 0
	for _, at := range dollarName.FindAllStringIndex(part.Text, -1) {
		if name := part.Text[at[0]:at[1]]; escaping == "" && s.isOldPlaceholder(name) {
			s.warn(part.Pos, `%s refers to an earlier request, as in the drafts of release 0.5.0; Hurl would send it as text`, name)
			out.literal(part.Text[done:at[0]])
			out.placeholder(name)
			done = at[1]
		}
	}
	out.literal(mark.Escape(escaping, part.Text[done:]))
}

// sentPlaceholders maps the placeholders for an earlier request's values to those that generated them.
var sentPlaceholders = map[string]string{"$sent": "$value", "$sentid": "$newid"}

func (s *scope) isOldPlaceholder(name string) bool {
	if first, used := s.firstUse[sentPlaceholders[name]]; used && first < s.entry {
		return true
	}
	return s.oldDraft && !s.isCaptured(name) && !reservedName.MatchString(name[1:])
}

// A templateBuilder joins literal text and placeholders so that package web can distinguish them.
type templateBuilder struct {
	strings.Builder
	open     bool // a following word would extend the name of the last placeholder
	reserved bool // a literal could be mistaken for a mark
}

var extendsName = regexp.MustCompile(`^[\w$]`)

func (b *templateBuilder) literal(text string) {
	if text != "" {
		b.reserved = b.reserved || mark.In(text)
		b.add(mark.Literal(text))
	}
}

func (b *templateBuilder) placeholder(name string) {
	b.add(name)
	b.open = !mark.In(name) && name != "$value" && name != "$number" // package web recognizes these two as prefixes
}

func (b *templateBuilder) add(text string) {
	if b.open && extendsName.MatchString(text) {
		b.WriteString(mark.End)
	}
	b.WriteString(text)
	b.open = false
}
