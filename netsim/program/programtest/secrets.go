//go:build !js && !wasip1

package programtest

import (
	"os"
	"strings"
	"testing"
)

// Secrets are passwords and keys that a test reads from the environment, so that its source need not contain them.
// In a text, {{NAME}} stands for the variable NAME.
type Secrets struct {
	values *strings.Replacer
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
		pairs = append(pairs, "{{"+name+"}}", value)
	}
	if len(missing) > 0 {
		t.Fatalf("this test reads its secrets from environment variables; set %s", strings.Join(missing, ", "))
	}
	s.values = strings.NewReplacer(pairs...)
	return s
}

// Expand returns text with each placeholder, such as {{NAME}}, replaced by the value of its secret.
func (s *Secrets) Expand(text string) string { return s.values.Replace(text) }
