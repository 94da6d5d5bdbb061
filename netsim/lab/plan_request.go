package lab

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// messageRequest is a Request that wraps a message. A capsule stores it with MarshalText if the type has both that and
// UnmarshalText, and otherwise as JSON without empty fields. That JSON names the types behind interfaces if it has to.
type messageRequest[M any] struct {
	M M
}

func newRequest[M any](m M) Request { return messageRequest[M]{m} }

// Text implements Request.
func (r messageRequest[M]) Text() (ask, flags string) {
	if m, ok := any(r.M).(encoding.TextMarshaler); ok && hasUnmarshalText[M]() {
		if text, err := m.MarshalText(); err == nil {
			return string(text), ""
		}
	}
	text := r.plainJSON()
	if !needsTypeNames(reflect.TypeFor[M]()) {
		return text, ""
	}
	if m, err := parseRequest[M](text, r.typeNamed); err == nil && r.equals(m) {
		return text, ""
	}
	text, err := words.JSON(withTypeNames(reflect.ValueOf(&r.M).Elem(), func(reflect.Type) {}), "")
	if err != nil {
		return fmt.Sprintf("%q", err), ""
	}
	return text, ""
}

// typeNamed returns the type with the given name that the request holds behind an interface, or nil.
func (r messageRequest[M]) typeNamed(name string) (named reflect.Type) {
	withTypeNames(reflect.ValueOf(&r.M).Elem(), func(t reflect.Type) {
		if t.String() == name {
			named = t
		}
	})
	return named
}

// findRequestType generates requests until one holds the named type behind an interface. It returns that type, or nil.
func (s *planSystem[M]) findRequestType(name string) (named reflect.Type) {
	if known, ok := s.types.Load(name); ok {
		named, _ = known.(reflect.Type)
		return named
	}
	const samples = 50_000
	perSeed := s.Clients.Count * s.Clients.Requests
	for i := 0; i < samples && perSeed > 0 && named == nil; i++ {
		o := s.generateOperation(netsim.Seed(1+i/perSeed), i%s.Clients.Count, i%perSeed/s.Clients.Count)
		named = o.Request.(messageRequest[M]).typeNamed(name)
	}
	s.types.Store(name, named)
	return named
}

// plainJSON returns the request as JSON, without empty fields if possible.
func (r messageRequest[M]) plainJSON() string {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(r.M); err != nil {
		return fmt.Sprintf("%q", err)
	}
	whole := strings.TrimSpace(b.String())
	decoder := json.NewDecoder(&b)
	decoder.UseNumber()
	var short strings.Builder
	copyJSONWithoutEmpty(decoder, &short)
	if m, err := parseRequest[M](short.String(), r.typeNamed); err == nil && r.equals(m) {
		return short.String()
	}
	return whole // an empty field is significant, such as a pointer to zero
}

// equals reports whether two messages have the same content.
func (r messageRequest[M]) equals(other Request) bool {
	return bytes.Equal(encodeByReflection(nil, r.M), encodeByReflection(nil, other.(messageRequest[M]).M))
}

// checkRoundTrip returns an error if the request changes when it is formatted and parsed again.
func (r messageRequest[M]) checkRoundTrip() error {
	text, _ := r.Text()
	again, err := parseRequest[M](text, r.typeNamed)
	if err == nil && !r.equals(again) {
		err = fmt.Errorf("the request changes when it is formatted as %s and parsed again", text)
	}
	if err != nil {
		return fmt.Errorf("lab: a request of type %T cannot be saved in a capsule and parsed again (%w); export its fields, or give it MarshalText and UnmarshalText",
			r.M, trimPackagePrefix(err))
	}
	return nil
}

func hasUnmarshalText[M any]() bool {
	_, ok := any(new(M)).(encoding.TextUnmarshaler)
	return ok
}

// parseRequest parses the result of messageRequest.Text. It looks up the types behind interfaces with typed.
func parseRequest[M any](text string, typed typedDecoder) (Request, error) {
	var m M
	if u, ok := any(&m).(encoding.TextUnmarshaler); ok {
		if err := u.UnmarshalText([]byte(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		return messageRequest[M]{m}, nil
	}
	var err error
	if strings.Contains(text, `{"`+typeMark) && needsTypeNames(reflect.TypeFor[M]()) {
		err = typed.decode(json.RawMessage(text), reflect.ValueOf(&m).Elem())
		if err == nil {
			return messageRequest[M]{m}, nil
		}
		m = *new(M) // the mark may be part of an ordinary key
	}
	if plainErr := decodeStrictly(text, &m); plainErr != nil {
		err = cmp.Or(err, plainErr)
		return nil, fmt.Errorf("invalid request %s: %s; expected a message in JSON", text, strings.TrimPrefix(err.Error(), "json: "))
	}
	return messageRequest[M]{m}, nil
}

// copyJSONWithoutEmpty copies a JSON value, omitting empty object members. It reports whether the value was non-empty.
func copyJSONWithoutEmpty(d *json.Decoder, out *strings.Builder) (full bool) {
	token, err := d.Token()
	if err != nil {
		return false
	}
	open, nested := token.(json.Delim)
	if !nested {
		text, _ := json.Marshal(token) // cannot fail: the token came from JSON
		if s, ok := token.(string); ok {
			text = quoteJSON(s)
		}
		out.Write(text)
		return token != nil && token != false && token != "" && token != json.Number("0")
	}
	out.WriteString(open.String())
	for first := true; d.More(); {
		var member strings.Builder
		if open == '{' {
			name, _ := d.Token()
			member.Write(quoteJSON(name.(string)))
			member.WriteByte(':')
		}
		if !copyJSONWithoutEmpty(d, &member) && open == '{' {
			continue
		}
		if !first {
			out.WriteByte(',')
		}
		out.WriteString(member.String())
		first, full = false, true
	}
	end, _ := d.Token()
	out.WriteString(end.(json.Delim).String())
	return full
}

// quoteJSON encodes a JSON string without HTML escaping.
func quoteJSON(s string) []byte {
	quoted, _ := words.JSON(s, "") // cannot fail for a string
	return []byte(quoted)
}
