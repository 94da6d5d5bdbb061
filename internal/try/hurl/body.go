package hurl

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"io"
	"regexp"
	"strconv"
	"strings"
)

const fence = "```"

var (
	encodedStart = regexp.MustCompile(`^(base64|hex|file)[ \t]*,`)
	jsonScalar   = regexp.MustCompile(`^(?:true|false|null|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)\b`)
	// graphQLVariables matches the line that ends a GraphQL query.
	graphQLVariables = regexp.MustCompile(`^\n\s*variables\s*\{`)
)

// body parses a body, or returns nil if none starts here.
func (p *parser) body() *Body {
	b := &Body{Pos: p.pos}
	switch {
	case p.accept(fence):
		p.multiline(b)
	case p.accept("`"):
		b.Kind = OneLine
		b.Content = p.template(func(rest string) bool { return rest[0] == '\n' || rest[0] == '`' && endsLine(rest[1:]) }, oneLineEscape)
		if !p.accept("`") {
			p.fail(b.Pos, "want a closing backquote at the end of the line")
		}
	case p.at("<"):
		b.Kind, b.Content = XML, p.xml()
	case p.at("{"), p.at("["), p.at(`"`):
		b.Content = p.json(false)
	case jsonScalar.MatchString(p.rest):
		b.Content = Template{p.text(len(jsonScalar.FindString(p.rest)))}
	case encodedStart.MatchString(p.rest):
		p.encoded(b, p.match(encodedStart)[1])
	default:
		return nil
	}
	return b
}

func oneLineEscape(text string) (string, int) {
	if decoded, n := stringEscape(text); n > 0 {
		return decoded, n
	}
	c, multibyte, rest, err := strconv.UnquoteChar(text, '"')
	switch {
	case err != nil:
		return "", 0
	case multibyte:
		return string(c), len(text) - len(rest)
	}
	return string([]byte{byte(c)}), len(text) - len(rest)
}

// multiline parses a block after its opening fence.
func (p *parser) multiline(b *Body) {
	if b.Kind = Multiline; !strings.Contains(p.line(), fence) { // early releases of Hurl allowed both fences on one line
		language, _, _ := strings.Cut(p.take(len(p.line())), "#")
		b.Language = strings.TrimSpace(language)
		p.accept("\n")
	}
	closes := func(rest string) bool { return strings.HasPrefix(rest, fence) && endsLine(rest[len(fence):]) }
	switch b.Language {
	case "raw":
		n := 0
		for n < len(p.rest) && !closes(p.rest[n:]) {
			n++
		}
		b.Content = Template{p.text(n)}
	case "graphql":
		b.Content = p.template(func(rest string) bool { return closes(rest) || rest[0] == '\n' && graphQLVariables.MatchString(rest) }, nil)
		if m := graphQLVariables.FindString(p.rest); m != "" {
			p.take(len(m) - len("{"))
			b.Variables = p.json(true)
			p.skipLines()
		}
	default:
		b.Content = p.template(closes, nil)
	}
	if !p.accept(fence) {
		p.fail(b.Pos, "the body has no closing ```")
	}
}

// jsonEscape keeps an escape as it is.
func jsonEscape(text string) (string, int) {
	if len(text) < 2 || strings.IndexByte(`"\/bfnrtu`, text[1]) < 0 {
		return "", 0
	}
	return text[:2], 2
}

// json parses a string, a placeholder, or everything up to the end of the line on which all brackets are closed. If
// compact is set, it stops at the closing bracket, and omits the white space outside strings.
func (p *parser) json(compact bool) (t Template) {
	start := p.pos
	for depth, bracketed := 0, false; ; {
		switch part, n := specialPart(p.rest, nil); {
		case p.rest == "":
			p.fail(start, "the body has no closing bracket")
			return nil
		case n > 0:
			part.Pos = p.pos
			t = append(t, part)
			p.take(n)
		case p.at(`"`):
			quote := Part{Pos: p.pos, Text: `"`}
			t = append(t, quote)
			for _, part := range p.quoted(jsonEscape) {
				part.InString = true
				t = append(t, part)
			}
			t = append(t, quote)
		case p.at("#"):
			p.skipComment()
		case p.at("{"), p.at("["):
			t, depth, bracketed = append(t, p.text(1)), depth+1, true
		case p.at("}"), p.at("]"):
			t, depth = append(t, p.text(1)), depth-1
		case p.at(" "), p.at("\t"), p.at("\n"):
			if space := p.text(len(p.rest) - len(strings.TrimLeft(p.rest, " \t\n"))); !compact {
				t = append(t, space)
			}
			if p.indented && p.atStartLine() {
				p.fail(start, "the body has no closing bracket")
			}
		default:
			t = append(t, p.template(anyOf("\"#{}[] \t\n"), nil)...)
		}
		if depth <= 0 && (compact || !bracketed || endsLine(p.rest)) {
			return t
		}
	}
}

// xml parses a document, which ends with its root element and has no placeholders.
func (p *parser) xml() Template {
	d := xml.NewDecoder(strings.NewReader(p.rest))
	d.Strict, d.CharsetReader = false, func(_ string, in io.Reader) (io.Reader, error) { return in, nil }
	for depth := 0; ; {
		token, err := d.RawToken()
		if err != nil {
			p.fail(p.pos, "the XML body has no complete root element")
			return nil
		}
		switch token.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			if depth--; depth <= 0 {
				return Template{p.text(int(d.InputOffset()))}
			}
		}
	}
}

// encoded parses the data after "base64,", "hex," or "file,".
func (p *parser) encoded(b *Body, kind string) {
	var err error
	if p.skipBlanks(); kind == "file" {
		b.Kind, b.Content = Included, trimEnd(p.template(anyOf(";\n"), escapesOf("; {}")))
	} else {
		text, _, _ := strings.Cut(p.rest, ";")
		text = strings.Join(strings.Fields(p.take(len(text))), "")
		var data []byte
		if kind == "hex" {
			data, err = hex.DecodeString(text)
		} else {
			data, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		}
		b.Kind, b.Content = Bytes, Template{{Pos: b.Pos, Kind: Escape, Text: string(data)}}
	}
	if err != nil || !p.accept(";") {
		p.fail(b.Pos, "want valid %s data, and then a semicolon", kind)
	}
}
