package hurl

import (
	"regexp"
	"slices"
)

var (
	requestLine = regexp.MustCompile(`^([A-Z]+)[ \t]+[^\s:#]`)
	statusStart = regexp.MustCompile(`^HTTP(?:/|[ \t]*(?:$|[\n#])|[ \t]+[^\s:])`)
	statusLine  = regexp.MustCompile(`^HTTP(?:/([\d.]+|\*))?[ \t]+(\d+|\*)`)
	sectionLine = regexp.MustCompile(`^\[([A-Z]\w*)\][ \t]*(?:$|[\n#])`)
	keyAndColon = regexp.MustCompile(`^(?:[\pL\pN_.\[\]@$-]|\\u\{\w+\}|\\.|\{\{[^{}\n]*\}\})+[ \t]*:`)
	assertStart = regexp.MustCompile(`^[a-z][a-zA-Z\d]*[ \t]+[^\s#]`)
	word        = regexp.MustCompile(`^(?:[=!<>]=?|[\w.+-]+)`)
	regexTerm   = regexp.MustCompile(`^/((?:[^/\\\n]|\\.)*)/`)

	requestSections  = []string{"Query", "QueryStringParams", "Form", "FormParams", "Multipart", "MultipartFormData", "Cookies", "BasicAuth", "Options"}
	responseSections = []string{"Captures", "Asserts"}
)

// Parse parses a file whose lines end in LF. An error starts with the line and column.
func Parse(text string) (File, error) {
	p := newParser(text, Pos{1, 1})
	var entries []Entry
	for p.skipLines(); p.rest != ""; {
		entries = append(entries, p.entry())
	}
	if p.err != nil {
		return File{}, p.err
	}
	return File{entries, p.comments}, nil
}

func (p *parser) atStatus() bool { return statusStart.MatchString(p.rest) }

// atStartLine reports whether a request or a response starts here.
func (p *parser) atStartLine() bool { return p.atStatus() || requestLine.MatchString(p.rest) }

// sectionName returns the name of the section that starts here, or "".
func (p *parser) sectionName() string {
	if m := sectionLine.FindStringSubmatch(p.rest); m != nil {
		return m[1]
	}
	return ""
}

func (p *parser) entry() Entry {
	e := Entry{Pos: p.pos}
	m := requestLine.FindStringSubmatch(p.rest)
	switch name := p.sectionName(); {
	case name != "":
		p.fail(p.pos, "[%s] is misplaced; the order is request line, headers, sections, body, and then the same for the response", name)
	case m == nil || p.atStatus():
		p.fail(p.pos, "want a request, such as POST {{host}}/orders")
	}
	if p.err != nil {
		return e
	}
	e.Method = p.take(len(m[1]))
	e.URL = p.value()
	p.endLine("the URL")
	e.Request = p.message(requestSections)
	early := p.sections(responseSections)
	if p.atStatus() {
		e.Status = p.status()
		e.Response = p.message(responseSections)
	}
	e.Response.Sections = append(early, e.Response.Sections...)
	return e
}

func (p *parser) status() *Status {
	s := &Status{Pos: p.pos}
	if m := p.match(statusLine); m != nil {
		s.Version, s.Code = m[1], m[2]
	} else {
		p.fail(p.pos, "want a status line, such as HTTP 200 or HTTP *")
	}
	p.endLine("the status")
	return s
}

// message parses headers, the sections with the given names, and a body.
func (p *parser) message(sections []string) Message {
	m := Message{Headers: p.pairs(), Sections: p.sections(sections)}
	if p.sectionName() == "" {
		if m.Body = p.body(); m.Body != nil {
			p.endLine("the body")
		}
	}
	return m
}

func (p *parser) sections(names []string) (all []Section) {
	for {
		s := Section{Pos: p.pos, Name: p.sectionName()}
		if s.Name != "" && !slices.Contains(requestSections, s.Name) && !slices.Contains(responseSections, s.Name) {
			p.fail(p.pos, "unknown section [%s]", s.Name)
		}
		if !slices.Contains(names, s.Name) {
			return all
		}
		p.take(len(s.Name) + len("[]"))
		p.skipLines()
		switch s.Name {
		case "Captures":
			for keyAndColon.MatchString(p.rest) {
				s.Queries = append(s.Queries, p.query(true))
			}
		case "Asserts":
			for assertStart.MatchString(p.rest) {
				s.Queries = append(s.Queries, p.query(false))
			}
		default:
			s.Pairs = p.pairs()
		}
		all = append(all, s)
	}
}

// key parses a key and its colon.
func (p *parser) key() Template {
	key := p.template(anyOf(": \t\n"), keyEscape)
	if p.skipBlanks(); !p.accept(":") {
		p.fail(p.pos, "want a colon after the name")
	}
	p.skipBlanks()
	return key
}

func (p *parser) pairs() (all []Pair) {
	for keyAndColon.MatchString(p.rest) {
		pair := Pair{Pos: p.pos}
		pair.Key = p.key()
		pair.Raw = trimEnd(newParser(p.rest, p.pos).template(anyOf("\n"), nil))
		pair.Value = p.value()
		p.endLine("the value")
		all = append(all, pair)
	}
	return all
}

// query parses a capture, which is named, or an assertion.
func (p *parser) query(named bool) Query {
	q := Query{Pos: p.pos}
	if named {
		q.Name = p.key()
	}
	for ; !endsLine(p.rest); p.skipBlanks() {
		q.Terms = append(q.Terms, p.term())
	}
	if len(q.Terms) == 0 || q.Terms[0].Word == "" {
		p.fail(q.Pos, `want a query, such as jsonpath "$.id"`)
	}
	p.skipLines()
	return q
}

func (p *parser) term() Term {
	t := Term{Pos: p.pos}
	switch part, n := specialPart(p.rest, nil); {
	case n > 0:
		part.Pos = p.pos
		t.Value = Template{part}
		p.take(n)
	case p.at(`"`):
		t.Value = p.quoted(stringEscape)
	case p.at("`") || encodedStart.MatchString(p.rest):
		t.Value = p.body().Content
	default:
		if m := p.match(regexTerm); m != nil {
			t.Value = Template{{Pos: t.Pos, Text: m[1]}}
		} else if m := p.match(word); m != nil {
			t.Word = m[0]
		} else {
			p.fail(p.pos, "want a query, a filter, a predicate or an argument")
		}
	}
	return t
}
