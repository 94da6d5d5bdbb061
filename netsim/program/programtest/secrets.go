//go:build !js && !wasip1

package programtest

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Secrets are passwords and keys that a test reads from the environment, so that its source need not contain them.
// In a text, {{NAME}} stands for the variable NAME, and {{base64 NAME}} and {{query NAME}} for its encodings.
type Secrets struct {
	values *strings.Replacer
	set    secret.Set
}

// ReadSecrets reads the named environment variables. It fails the test if any of them is unset or empty.
func ReadSecrets(t testing.TB, names ...string) *Secrets {
	t.Helper()
	s := &Secrets{}
	var pairs, missing []string
	for _, name := range names {
		value := os.Getenv(name)
		if value == "" {
			missing = append(missing, name)
		}
		s.set.Add("the environment", name, value)
		pairs = append(pairs, "{{"+name+"}}", value, "{{query "+name+"}}", url.QueryEscape(value),
			"{{base64 "+name+"}}", base64.StdEncoding.EncodeToString([]byte(value)))
	}
	if len(missing) > 0 {
		t.Fatalf("this test reads its secrets from environment variables; set %s", strings.Join(missing, ", "))
	}
	s.values = strings.NewReplacer(pairs...)
	return s
}

// Expand returns text with each placeholder, such as {{NAME}}, replaced by the value of its secret.
func (s *Secrets) Expand(text string) string { return s.values.Replace(text) }

// Protect keeps the secrets out of a plan's output. The plan's clients then substitute the secrets only as they send a
// request, so a capsule (a replay file) contains the placeholders and not the values. Protect also masks the secrets in
// the messages that traces and diagrams show.
func (s *Secrets) Protect(plan *lab.Plan[program.Message]) {
	fill, describe := plan.Clients.Fill, plan.Describe
	if describe == nil {
		describe = program.Message.String
	}
	plan.Clients.Fill = func(m program.Message, earlier []lab.Call) program.Message {
		if fill != nil {
			m = fill(m, earlier)
		}
		m.Path, m.Header, m.Body = s.Expand(m.Path), s.Expand(m.Header), s.Expand(m.Body)
		return m
	}
	plan.Describe = func(m program.Message) string {
		s.set.AddFromHTTPTraffic(m.Path, m.Header, m.Body)
		return s.set.Mask(describe(m))
	}
}

// Masked returns a testing.TB that masks the secrets in its log messages and failures.
func (s *Secrets) Masked(t testing.TB) testing.TB { return maskingTB{t, s.set.Mask} }

type maskingTB struct {
	testing.TB
	mask func(string) string
}

func (m maskingTB) Log(args ...any)   { m.Helper(); m.TB.Log(m.maskedLine(args)) }
func (m maskingTB) Error(args ...any) { m.Helper(); m.TB.Error(m.maskedLine(args)) }
func (m maskingTB) Fatal(args ...any) { m.Helper(); m.TB.Fatal(m.maskedLine(args)) }

func (m maskingTB) Logf(format string, args ...any) { m.Helper(); m.Log(fmt.Sprintf(format, args...)) }
func (m maskingTB) Errorf(format string, args ...any) {
	m.Helper()
	m.Error(fmt.Sprintf(format, args...))
}
func (m maskingTB) Fatalf(format string, args ...any) {
	m.Helper()
	m.Fatal(fmt.Sprintf(format, args...))
}

func (m maskingTB) maskedLine(args []any) string {
	return m.mask(strings.TrimSuffix(fmt.Sprintln(args...), "\n"))
}
