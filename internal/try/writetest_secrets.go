package try

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
)

// generatedTestSecrets replaces the secrets in a generated test with references to environment variables. The test
// expands the references at run time with programtest.Secrets.
type generatedTestSecrets struct {
	set  *secret.Set
	used []secret.Secret // the variables that the test reads
}

// replaceSecretsWithEnvRefs returns text with each secret replaced by a {{NAME}} reference to an environment variable.
func (s *generatedTestSecrets) replaceSecretsWithEnvRefs(text string) string {
	var b strings.Builder
	for _, part := range s.set.Split(text) {
		switch of := part.Secret; {
		case of == nil:
			b.WriteString(part.Text)
		case part.Text == of.Value:
			fmt.Fprintf(&b, "{{%s}}", s.envVarForSecret(*of))
		default:
			name := fmt.Sprintf("%s_ENCODED_%d", of.Variable, len(s.used)+1)
			fmt.Fprintf(&b, "{{%s}}", s.envVarForSecret(secret.Secret{Value: part.Text, Variable: name, Origin: of.Origin + ", encoded as its place below requires"}))
		}
	}
	return b.String()
}

// envVarForSecret returns the name of the environment variable that holds the secret v, and records that the generated
// test reads it.
func (s *generatedTestSecrets) envVarForSecret(v secret.Secret) string {
	if i := slices.IndexFunc(s.used, func(other secret.Secret) bool { return other.Value == v.Value }); i >= 0 {
		return s.used[i].Variable
	}
	s.used = append(s.used, v)
	return v.Variable
}

// goExpressions returns a list of Go expressions for the arguments of a command, which expand the secrets at run time.
func (s *generatedTestSecrets) goExpressions(args []string) string {
	list := make([]string, len(args))
	for i := range args {
		template := s.replaceSecretsWithEnvRefs(args[i])
		if list[i] = strconv.Quote(template); template != args[i] {
			list[i] = "secrets.Expand(" + list[i] + ")"
		}
	}
	return strings.Join(list, ", ")
}
