package routes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// lines formats routes compactly. A field is name:kind, followed by ! if it is required, ~format, [min,max], =one|of
// and ==same.
func lines(routes []Route) string {
	var b strings.Builder
	for _, r := range routes {
		fmt.Fprintf(&b, "\n%s %s <%s>", r.Method, r.Path, r.Handler)
		if r.List {
			b.WriteString(" list of")
		}
		if r.Body != None {
			fmt.Fprintf(&b, " %s(%s)", r.Body, brief(r.Fields))
		}
		if r.Query != nil {
			b.WriteString(" ?" + brief(r.Query))
		}
		if r.Headers != nil {
			b.WriteString(" " + strings.Join(r.Headers, ","))
		}
	}
	return b.String()
}

func brief(fields []Field) string {
	var all []string
	for _, f := range fields {
		s := f.Name
		add := func(when bool, text string) {
			if when {
				s += text
			}
		}
		add(f.Kind != Text || f.Name == "", ":"+f.Kind.String())
		add(f.Required, "!")
		add(f.Format != "", "~"+f.Format)
		add(f.Min != 0 || f.Max != 0, fmt.Sprintf("[%d,%d]", f.Min, f.Max))
		add(f.OneOf != nil, "="+strings.Join(f.OneOf, "|"))
		add(f.Same != "", "=="+f.Same)
		add(f.Fields != nil, "{"+brief(f.Fields)+"}")
		all = append(all, s)
	}
	return strings.Join(all, " ")
}

func expect(t *testing.T, pkg, tags, want string) []Route {
	t.Helper()
	found, err := Find(t.Context(), pkg, tags)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, lines(found)); diff != "" {
		t.Errorf("routes of %s (-want +got):\n%s", pkg, diff)
	}
	return found
}

func TestPatternsOfNetHTTP(t *testing.T) {
	expect(t, "./testdata/standard", "", `
GET /admin/list <list> ?limit:integer
 /any <list> ?limit:integer
GET /api/v2/files/{name} <list> ?limit:integer X-API-Key
POST /api/v2/notes <create> json(text) X-API-Key,Idempotency-Key
GET /api/v2/notes/ <list> ?limit:integer X-API-Key
PUT /both <create> json(text) Idempotency-Key
GET /both <list> ?limit:integer
POST /only <only> json(:text)
PUT /players/{rest} <player> raw()
PATCH /players/{rest} <player> form(score)
GET /players/{rest} <player>`)
}

func TestRoutersOfTheProgram(t *testing.T) {
	expect(t, "./testdata/own", "", `
GET /posts/{rest} <server.show>
POST /table/things <server.create> json(Name)
GET /table/things/{id} <server.show>
DELETE /tree/{id} <server.show>
POST /users <server.create> json(Name)
GET /users/{rest} <server.show>
PUT /users/{rest}/friends <server.create> json(Name)`)
}

func TestFrameworks(t *testing.T) {
	expect(t, "./testdata/frameworks", "", `
POST /chi/users <users> json(name!) Authorization
GET /chi/users/{id} <show>
POST /echo/users <withEcho> json(name!) X-Tenant
PUT /fiber/users/{id} <withFiber> json(name!) X-User-ID
GET /gin/files/{path} <command> ?page
GET /gin/v1/users <UserHandler.List> ?page_size:integer[0,50] Authorization
POST /gin/v1/users/login <UserHandler.Login> json(name!)
GET /gorilla/users/{id} <show> Authorization
DELETE /gorilla/users/{id} <show> Authorization
POST /httprouter/{group} <withOthers> list of json(name!)
POST /unheard/users/{id} <withOthers> json(name!)
PATCH /unheard/users/{id} <> unknown()`)
}

func TestGeneratedCode(t *testing.T) {
	expect(t, "./testdata/generated", "", `
PUT /huma/pets/{id} <put> json(name![2,0] tag) ?dry:bool Idempotency-Key
POST /huma/v2/pets/{id} <put> json(name![2,0] tag) ?dry:bool Idempotency-Key
POST /pets <Store.AddPet> json(name[2,0] tag)
GET /pets <Store.FindPets> ?limit:integer!
POST /v1/pets <Store.AddPet> json(name[2,0] tag)
GET /v1/pets <Store.FindPets> ?limit:integer!`)
}

func TestBodies(t *testing.T) {
	expect(t, "./testdata/bodies", "", `
POST /buffer <main> json(link)
POST /checked <check> json(Name![0,20] Mail~email Day~2006-01-02 Kind=in|out Title Count:integer![1,0])
POST /generic <adapt> json(link!~url[5,99])
PUT /kept/{rest} <main> raw()
POST /keys <main> json(key value)
POST /nothing <main>
POST /tagged <main> json(id:uuid email!~email password[8,72] again==password size=s|x l tags:list[0,3]{:text~alpha} `+
		`role=reader|writer length=100 mins parent:object Plain:float at:time)
POST /upload <main> multipart(picture:file caption)`)
}

// inModule changes to a new temporary directory and writes files into it.
func inModule(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func serving(path string) string {
	return `
import "net/http"
func init() { http.HandleFunc("GET ` + path + `", func(http.ResponseWriter, *http.Request) {}) }
`
}

func TestFilesOfTheBuild(t *testing.T) {
	t.Setenv("GOFLAGS", "")
	t.Setenv("GOWORK", "")
	inModule(t, map[string]string{
		"go.work":            "go 1.24\nuse (\n\t./app\n\t./shared\n)\n",
		"app/go.mod":         "\ufeffmodule app\r\nreplace example.com/lib v1.0.0 => ../lib\r\n",
		"app/main.go":        "\ufeffpackage main\r\nimport (_ \"example.com/lib\"; _ \"shared\")\r\nfunc main() {}\r\n",
		"app/tagged.go":      "//go:build extra\n\npackage main" + serving("/tagged"),
		"app/main_test.go":   "package main" + serving("/test"),
		"app/a_windows.go":   "package main" + serving("/windows"),
		"app/other/other.go": "package other" + serving("/other"),
		"lib/lib.go":         "package lib" + serving("/lib"),
		"shared/go.mod":      "module shared\n",
		"shared/shared.go":   "package shared" + serving("/shared"),
	})
	t.Chdir("app")
	const always = "\nGET /lib <init>\nGET /shared <init>"
	for _, pkg := range []string{".", "main.go", "app"} {
		expect(t, pkg, "", always)
	}
	found := expect(t, ".", "more,extra", always+"\nGET /tagged <init>")
	if got := found[len(found)-1].Place; got != "tagged.go:5" {
		t.Errorf("the place is %s, want tagged.go:5", got)
	}
}

func TestInjectedAndUnreachedRouters(t *testing.T) {
	inModule(t, map[string]string{"go.mod": "module app\n", "main.go": `package main
import ("github.com/gin-gonic/gin"; "go.uber.org/fx"; "example.com/plugins")
func group() *gin.RouterGroup { return gin.New().Group("/api") }
func users(g *gin.RouterGroup) { g.GET("/users", func(*gin.Context) {}) }
type plugin struct{}
func (plugin) Start(e *gin.Engine) { orders(e.Group("/shop")) }
func orders(g *gin.RouterGroup) { g.GET("/orders", func(*gin.Context) {}) }
func main() { fx.New(fx.Provide(group), fx.Invoke(users)); plugins.Run(plugin{}) }
`})
	expect(t, ".", "", "\nGET /api/users <users>\nGET /shop/orders <orders>")
}

func TestWalkEnds(t *testing.T) {
	source := "package main" + serving("/") + "func main() { f0(); main(); for { main() } }\nfunc f40() {}\n"
	for i := range 40 { // 2⁴⁰ calls
		source += fmt.Sprintf("func f%d() { f%d(); f%[2]d() }\n", i, i+1)
	}
	inModule(t, map[string]string{"go.mod": "module app\n", "main.go": source + "func broken( {"})
	expect(t, ".", "", "\nGET / <init>")
}

func TestErrors(t *testing.T) {
	inModule(t, map[string]string{"go.mod": "module app\n", "main.go": "package main\n", "empty/README": "", "wide/main.go": "\xff\xfep\x00a\x00"})
	for pkg, want := range map[string]string{"./missing": "package ./missing not found", "./empty": "no Go files", "./wide": "main.go"} {
		if _, err := Find(t.Context(), pkg, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want one with %q", pkg, err, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Find(ctx, ".", ""); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v, want that of the context", err)
	}
}

func TestUnresolvedWritesAreListed(t *testing.T) {
	inModule(t, map[string]string{"go.mod": "module app\n", "main.go": `package main
import ("net/http"; "github.com/danielgtaylor/huma/v2"; "github.com/go-chi/chi/v5")
func handle(http.ResponseWriter, *http.Request) {}
func Plugin(r chi.Router) { r.Delete("/c/{id}", handle) }
var table = []struct{ method, path string; handler http.HandlerFunc }{{"PATCH", "/d", handle}}
func main() {
	huma.Post(nil, "/a", nil)
	huma.Register(nil, huma.Operation{Method: http.MethodPut, Path: "/b"}, nil)
	http.NewRequest("POST", "/outgoing", nil)
}`})
	expect(t, ".", "", "\nPOST /a <> unknown()\nPUT /b <> unknown()\nDELETE /c/{id} <> unknown()\nPATCH /d <> unknown()")
}
