package try

import (
	"context"
	"fmt"
	"go/format"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

const testTemplate = `package %s

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"testing"
	%s
)

// TestTry runs try, which checks the service for races, crashes, and lost or duplicated writes.
func TestTry(t *testing.T) {
	%s try := exec.CommandContext(t.Context(), "go", "run", %q,
	%s)
	try.Dir, try.Stdout, try.Stderr = %q, t.Output(), t.Output()
	// Visiting the files makes go test discard its cached result when one of them changes.
	_ = filepath.Walk(try.Dir, func(string, fs.FileInfo, error) error { return nil })
	if err := try.Run(); err != nil {
		t.Fatal(err)
	}
}
`

// writeTest implements --write-test. It generates a Go test that repeats this command.
func (t *serviceCommand) writeTest(ctx context.Context) error {
	here, _ := filepath.Abs(".") // on error, the generated test gets a wrong path and reports it
	dir, _ := filepath.Abs(filepath.Dir(t.options.testFile))
	workingDir, _ := filepath.Rel(dir, here)
	secrets := &generatedTestSecrets{set: t.secrets}
	args := secrets.goExpressions(t.options.commandLine(strings.Join(t.options.faultNames, ","), t.options.seed))
	var imports, names, prologue string
	for _, v := range secrets.used {
		names += fmt.Sprintf(", %q", v.Variable)
		t.log.printLine("test", "reads the environment variable %s, a secret from %s", v.Variable, v.Origin)
	}
	if names != "" {
		imports, prologue = "\n"+`"github.com/sequitur-kv/sequitur/netsim/program/programtest"`, "secrets := programtest.ReadSecrets(t"+names+")\n"
	}
	pkg, _ := goList(context.WithoutCancel(ctx), dir, "{{.Name}}") // the directory may have no package yet
	text, err := format.Source(fmt.Appendf(nil, testTemplate, append(pkg, "main")[0], imports, prologue, output.CommandPackage, args, filepath.ToSlash(workingDir)))
	if err == nil {
		err = output.CreateFile(t.options.testFile, string(text), t.secrets)
	}
	if err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	t.log.printLine("wrote", "%s; in its directory, run: go get -tool %s && go test", t.options.testFile, output.CommandPackage)
	return nil
}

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
