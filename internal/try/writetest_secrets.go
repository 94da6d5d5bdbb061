package try

import (
	"encoding/base64"
	"fmt"
	"go/scanner"
	"go/token"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
)

// testSecrets replaces the secrets in a written test with references to environment variables, as programtest.Secrets
// expands them.
type testSecrets struct {
	set  *secret.Set
	used []secret.Secret // the variables that the test reads
}

// template returns text with a reference in place of each secret.
func (s *testSecrets) template(text string) string {
	var b strings.Builder
	for _, part := range s.set.Split(text) {
		switch of := part.Secret; {
		case of == nil:
			b.WriteString(part.Text)
		case part.Text == of.Value:
			fmt.Fprintf(&b, "{{%s}}", s.use(*of))
		case part.Text == base64.StdEncoding.EncodeToString([]byte(of.Value)):
			fmt.Fprintf(&b, "{{base64 %s}}", s.use(*of))
		case part.Text == url.QueryEscape(of.Value):
			fmt.Fprintf(&b, "{{query %s}}", s.use(*of))
		default:
			name := fmt.Sprintf("%s_ENCODED_%d", of.Variable, len(s.used)+1)
			fmt.Fprintf(&b, "{{%s}}", s.use(secret.Secret{Value: part.Text, Variable: name, Origin: of.Origin + ", encoded as its place below requires"}))
		}
	}
	return b.String()
}

// use returns the variable that holds a value.
func (s *testSecrets) use(v secret.Secret) string {
	if i := slices.IndexFunc(s.used, func(other secret.Secret) bool { return other.Value == v.Value }); i >= 0 {
		return s.used[i].Variable
	}
	s.used = append(s.used, v)
	return v.Variable
}

// rewrite turns each string literal of Go statements that contains a secret into a call that expands its template.
func (s *testSecrets) rewrite(source string) string {
	var tokens scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(source))
	tokens.Init(file, []byte(source), nil, 0)
	var b strings.Builder
	copied := 0
	for position, kind, quoted := tokens.Scan(); kind != token.EOF; position, kind, quoted = tokens.Scan() {
		text, err := strconv.Unquote(quoted)
		if kind != token.STRING || err != nil {
			continue
		}
		if template := s.template(text); template != text {
			fmt.Fprintf(&b, "%ssecrets.Expand(%s)", source[copied:file.Offset(position)], literal(template))
			copied = file.Offset(position) + len(quoted)
		}
	}
	return b.String() + source[copied:]
}

// declaration returns the statement that reads the variables.
func (s *testSecrets) declaration() string {
	text := "secrets := programtest.ReadSecrets(t,\n"
	for _, v := range s.used {
		text += fmt.Sprintf("%q, // from %s\n", v.Variable, strings.Trim(strconv.Quote(v.Origin), `"`))
	}
	return text + ")\n"
}

func (s *testSecrets) variables() (names []string) {
	for _, v := range s.used {
		names = append(names, v.Variable)
	}
	return names
}
