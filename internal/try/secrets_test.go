package try

import (
	"cmp"
	"encoding/base64"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// noCanary fails the test if text has one of the secrets of these tests, which all start with CANARY.
func noCanary(t *testing.T, what, text string) {
	t.Helper()
	basic := base64.StdEncoding.EncodeToString([]byte("admin:CANARY"))
	if found := regexp.MustCompile(`.*(CANA|` + basic + `).*`).FindString(text); found != "" {
		t.Errorf("%s has a secret: %s", what, found)
	}
}

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSecrets runs a service that prints all its secrets, and then the test that try writes for it.
func TestSecrets(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	const module = "github.com/sequitur-kv/sequitur"
	files := map[string]string{
		"main.go":     readFile(t, "testdata/leaky/main.go"),
		"go.mod":      strings.Replace(readFile(t, "../../go.mod"), module, "leaky", 1) + "require " + module + " v0.0.0\nreplace " + module + " => " + root + "\n",
		"go.sum":      readFile(t, "../../go.sum"),
		".env":        "BROKER_URL=amqp://app:CANARYenv@broker/\n",
		"config.yaml": "mail:\n  password: CANARY config\n",
	}
	t.Chdir(t.TempDir())
	writeFiles(t, files)
	code, out, progress := try(t, "--verbose", "--faults", "power", "--write-test", "leaky_test.go", "--env", "ADMIN_PASS=CANARY'pass",
		"--login", `curl -X POST -u "admin:CANARY'pass" localhost/login`, "-r", "GET /value", "-r",
		`curl -X PUT -H 'X-Tenant: CANARYheader' -d '{"text":"$value","pad":"`+strings.Repeat("-", 154)+`","api_key":"CANARYbody12345"}' localhost/value?k=CANARYquery`, ".")
	if code != output.ExitFailed {
		t.Fatalf("exit code %d:\n%s%s", code, out, progress)
	}
	contains(t, out, "PUT /value?k=SECRET (X-Tenant: SECRET)", `"api_key":"SECRET…`, "s1 crashed", "ADMIN_PASS=SECRET")
	contains(t, progress, "amqp://app:SECRET@broker/", "password: SECRET", `{"token":"SECRET"}`, `\x1b[2J`)
	noCanary(t, "the output", out+progress)
	noCanary(t, "the written test", readFile(t, "leaky_test.go"))

	if text, err := exec.Command("go", "test", "-vet=off", "-c", "-o", "leaky.test", "-ldflags=-s -w").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, text, readFile(t, "leaky_test.go"))
	}
	runTest := func(env ...string) string {
		test := exec.Command("./leaky.test")
		test.Env = append(os.Environ(), env...)
		text, _ := test.CombinedOutput() // it is expected to fail
		return string(text)
	}
	env := []string{"ADMIN_PASS=CANARY'pass", "BASIC_AUTH=admin:CANARY'pass", "BROKER_URL_PASSWORD=CANARYenv", "K=CANARYquery", "API_KEY=CANARYbody12345", "X_TENANT="}
	contains(t, runTest(env...), "environment variables; set X_TENANT\n")
	text := runTest(append(env, "X_TENANT=CANARYheader")...)
	contains(t, text, "answered and then lost") // so the login has worked
	noCanary(t, "the output of the written test", text)
}

// TestSecretsInErrors passes secrets in flags that are rejected.
func TestSecretsInErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"requests.txt": "curl --unknown -H 'X-Tenant: CANARY1' -u admin:CANARYtruncatedInTheMessage localhost\n"})
	for _, args := range [][]string{
		{"--request", "curl --unknown -u admin:CANARY1 -b s=CANARY2 -H 'X-Tenant: CANARY3' -d 'password=CANARY4' localhost/?token=CANARY5"},
		{"--login", "curl -H 'X-Tenant CANARYheader' localhost"},
		{"--requests", "requests.txt"},
		{"--env", "CANARY"},
		{"--real", "oracle://me:CANARY@db"},
		{"--with", `back . -password CANARYwith "open`},
		{"--seeds", "postgres://me:CANARY@db"},
	} {
		var out strings.Builder
		if code := Run(t.Context(), append(args, "."), &out, &out); code != output.ExitError {
			t.Errorf("%q: exit code %d", args, code)
		}
		noCanary(t, "the error", out.String())
	}
}

func TestSecretsOfFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{
		".env.production":         "STRIPE='CANARY$a'\n",
		"docker-compose.yml":      "services:\n  db:\n    image: postgres\n    environment:\n      - POSTGRES_PASSWORD=CANARYb\n",
		"config/app.toml":         "[jwt]\nkey = \"CANARYc\"\n# password: ordinary words\n",
		"config.json":             `{"db":{"password":"CANARYd","host":"ordinary"}}`,
		"secrets/db_password.txt": "CANARYe\n",
		"named":                   "token: CANARYf\n",
		"locales/config.json":     `{"password":"ordinary"}`,
	})
	var out strings.Builder
	c := newConsole(&out, &out)
	c.collectFileSecrets(".", "named")
	const want = "SECRET SECRET SECRET SECRET SECRET SECRET ordinary"
	if got := c.secrets.Mask("CANARY$a CANARYb CANARYc CANARYd CANARYe CANARYf ordinary"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSecretsInGoSource(t *testing.T) {
	s := generatedTestSecrets{set: &secret.Set{}}
	s.set.AddSetting("--env", "DB_PASS", `p@ss"word`)
	got := s.goExpressions([]string{"a", `DB_PASS=p@ss"word`, "?p=p%40ss%22word", `{"p":"p@ss\"word"}`})
	want := `"a", secrets.Expand("DB_PASS={{DB_PASS}}"), secrets.Expand("?p={{DB_PASS_ENCODED_2}}"), secrets.Expand("{\"p\":\"{{DB_PASS_ENCODED_3}}\"}")`
	if got != want || len(s.used) != 3 {
		t.Errorf("got %s with %v, want %s", got, s.used, want)
	}
}

// TestSecretsKeepTheirNames checks that a written test reads the variables that the user has defined.
func TestSecretsKeepTheirNames(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{".a.env": "DB_PASSWORD=CANARYunused\n", ".env": "DB_PASSWORD=CANARYdb\nAPI_KEY=CANARYkey\nsmtp_pass=CANARYmail\n"})
	var out strings.Builder
	c := newConsole(&out, &out)
	o := &serviceOptions{env: []string{"TOKEN=CANARYtoken"}, headers: []string{"X-API-Key: CANARYkey"}, arguments: []string{"-db-password", "CANARYflag"}}
	c.secrets.AddEnvironment([]string{"TOKEN=CANARYprocess"})
	c.collectFlagSecrets(o)
	c.collectSettingSecrets(o, &subject{}, &needs.Requirements{Env: []needs.Setting{{Name: "DB_PASSWORD", Value: "CANARYdb", From: ".env"}}})
	s := generatedTestSecrets{set: c.secrets}
	const want = "{{DB_PASSWORD}} {{API_KEY}} {{smtp_pass}} {{TOKEN}} {{DB_PASSWORD_2}}"
	if got := s.replaceSecretsWithEnvRefs("CANARYdb CANARYkey CANARYmail CANARYtoken CANARYflag"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// bypass matches the functions and variables that can print or write a file without package output.
var bypass = regexp.MustCompile(`^(os\.(Stdout|Stderr|Create|CreateTemp|OpenFile|WriteFile|NewFile|OpenRoot|CopyFS)|fmt\.Print.*|print|println|` +
	`(log|log/slog|io/ioutil|github.com/fatih/color)\..*|runtime/debug\.PrintStack|(syscall|golang.org/x/sys/unix)\.(Write|Open|Std).*)$`)

// TestOutputIsNotBypassed checks that all text leaves the command through package output.
func TestOutputIsNotBypassed(t *testing.T) {
	allowed := map[string]bool{
		"cmd/try/main.go main os.Stdout": true, "cmd/try/main.go main os.Stderr": true, // Run wraps them
		"internal/try/pasted/split.go main fmt.Print": true, "internal/try/pasted/split.go main os.Stderr": true, // a separate command of the action
		"internal/try/gotest/native_overlay.go NativeOverlay os.WriteFile": true, // private copies of the user's source, for the compiler
	}
	t.Chdir("../..")
	check := func(name string, entry fs.DirEntry, err error) error {
		name = filepath.ToSlash(name)
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" || name == "internal/try/output":
			return filepath.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, use := range uses(file) {
			key := name + " " + use[0] + " " + use[1]
			if bypass.MatchString(use[1]) && !allowed[key] {
				t.Errorf("%s: %s uses %s; use package output, which masks secrets", name, use[0], use[1])
			}
			delete(allowed, key) // each is allowed once
		}
		return nil
	}
	err := cmp.Or(filepath.WalkDir("cmd/try", check), filepath.WalkDir("internal/try", check))
	if err != nil || len(allowed) > 0 {
		t.Errorf("error %v; allowed, but not found: %v", err, allowed)
	}
}

// uses returns the imported names and plain calls of a file, each with the function that contains it.
func uses(file *ast.File) (all [][2]string) {
	imported := map[string]string{}
	for _, spec := range file.Imports {
		importPath := strings.Trim(spec.Path.Value, `"`)
		if spec.Name != nil {
			imported[spec.Name.Name] = importPath
		} else {
			imported[path.Base(importPath)] = importPath
		}
	}
	for _, decl := range file.Decls {
		in := "a declaration"
		if function, ok := decl.(*ast.FuncDecl); ok {
			in = function.Name.Name
		}
		for node := range ast.Preorder(decl) {
			switch node := node.(type) {
			case *ast.SelectorExpr:
				if pkg, ok := node.X.(*ast.Ident); ok && imported[pkg.Name] != "" {
					all = append(all, [2]string{in, imported[pkg.Name] + "." + node.Sel.Name})
				}
			case *ast.CallExpr:
				if callee, ok := node.Fun.(*ast.Ident); ok {
					all = append(all, [2]string{in, callee.Name})
				}
			}
		}
	}
	return all
}
