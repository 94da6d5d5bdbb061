package routes

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

// expectOfSource checks the routes of a program that consists of one file. The file may use the handlers show and
// create, and needs no imports for the standard library.
func expectOfSource(t *testing.T, imports, source, want string) []Route {
	t.Helper()
	inModule(t, map[string]string{"go.mod": "module app\n", "main.go": `package main
import ("cmp"; "encoding/json"; "errors"; "flag"; "fmt"; "log"; "net/http"; "os"; "regexp"; "slices"; "strings"; "time"; "unicode/utf8"; ` + imports + `)
func show(w http.ResponseWriter, r *http.Request) { w.Write(nil) }
func create(w http.ResponseWriter, r *http.Request) { var in struct{ Name string }; json.NewDecoder(r.Body).Decode(&in) }
` + source})
	return expect(t, ".", "", want)
}

func TestGoRestful(t *testing.T) {
	expectOfSource(t, `restful "github.com/emicklei/go-restful/v3"`, `
func add(r *restful.Request, w *restful.Response) {
	var in struct{ Title string }
	r.HeaderParameter("X-Tenant")
	r.ReadEntity(&in)
}
func find(r *restful.Request, w *restful.Response) { r.QueryParameter("lang") }
func main() {
	ws := new(restful.WebService)
	ws.Path("/books").Produces(restful.MIME_JSON)
	ws.Route(ws.POST("").To(add).Doc("adds a book"))
	ws.Route(ws.GET("/{id}").Doc("finds a book").To(find))
}`, `
POST /books <add> json(Title) X-Tenant
GET /books/{id} <find> ?lang`)
}

func TestRouteTables(t *testing.T) {
	expectOfSource(t, "", `
type row struct { method string; path *regexp.Regexp; handler http.HandlerFunc }
func main() {
	_ = []row{{"PUT", regexp.MustCompile("^/rows/(?P<id>[0-9]+)/cells/([a-z]+)$"), create}}
	_ = map[string]http.HandlerFunc{"/map": show}
}`, `
 /map <show>
PUT /rows/{id}/cells/{rest} <create> json(Name)`)
}

func TestConfiguredPrefixes(t *testing.T) {
	expectOfSource(t, `"github.com/spf13/viper"`, `
type config struct { Base string `+"`envDefault:\"/tag\"`"+` }
func main() {
	var variable string
	var c config
	flag.StringVar(&variable, "variable", "/variable", "")
	viper.SetDefault("base", "/viper")
	for _, prefix := range []string{
		*flag.String("flag", "/flag", ""), variable, viper.GetString("base"), cmp.Or(os.Getenv("BASE"), "/env"), c.Base,
		strings.Join([]string{"", "joined", "v1"}, "/"),
	} {
		http.HandleFunc("GET "+prefix+"/x", show)
	}
}`, `
GET /env/x <show>
GET /flag/x <show>
GET /joined/v1/x <show>
GET /tag/x <show>
GET /variable/x <show>
GET /viper/x <show>`)
}

func TestPathsThatHandlersCheck(t *testing.T) {
	for name, test := range map[string]struct{ body, want string }{
		"method and path": {
			`switch r.Method + " " + r.URL.Path { case "POST /a/new": fallthrough; case "PUT /a/old": create(w, r); default: http.NotFound(w, r) }`,
			"\nPOST /a/new <create> json(Name)\nPUT /a/old <create> json(Name)",
		},
		"number of segments": {
			`p := strings.Split(r.URL.Path[1:], "/"); if len(p) < 3 || p[len(p)-1] != "likes" { http.NotFound(w, r); return }; create(w, r)`,
			"\n /a/{rest}/likes <create> json(Name)",
		},
		"suffix": {
			`if _, ok := strings.CutSuffix(r.URL.Path, "/done"); ok && r.Method == "POST" { create(w, r); return }; w.WriteHeader(404)`,
			"\nPOST /a/{rest}/done <create> json(Name)",
		},
		"parsed by a library": {`var id int; fmt.Sscanf(r.URL.Path, "/a/%d", &id); w.Write(nil)`, "\n /a/{rest} <main>"},
		"only logged":         {`log.Println(r.URL.Path); w.Write(nil)`, "\n /a/ <main>"},
		"test not understood": {
			`if len(r.URL.Path) != 39 { http.NotFound(w, r); return }; if r.Method == "PUT" { create(w, r) }`,
			"\nPUT /a/{rest} <create> json(Name)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			expectOfSource(t, "", `func main() { http.HandleFunc("/a/", func(w http.ResponseWriter, r *http.Request) {`+test.body+`}) }`, test.want)
		})
	}
}

func TestGuessedRoutes(t *testing.T) {
	found := expectOfSource(t, `restful "github.com/emicklei/go-restful/v3"`, `
type row struct { method, path string; handler http.HandlerFunc }
var plugins = []func(){plugin}
func replace(w http.ResponseWriter, r *http.Request) { w.Write(nil) }
func plugin() { http.HandleFunc("/guessed/plugin", show) }
func add(r *restful.Request, w *restful.Response) {}
func main() {
	http.HandleFunc("POST /called", create)
	_ = []row{{"PUT", "/confirmed", replace}}
	_ = map[string]http.HandlerFunc{"/guessed/map": func(w http.ResponseWriter, r *http.Request) { w.Write(nil) }}
	ws := new(restful.WebService)
	ws.Path("/guessed")
	ws.Route(ws.POST("").To(add))
}`, `
POST /called <create> json(Name)
PUT /confirmed <replace>
POST /guessed <add>
 /guessed/map <main>
 /guessed/plugin <show>`)
	for _, r := range found {
		if r.Guessed != strings.HasPrefix(r.Path, "/guessed") {
			t.Errorf("%s: Guessed is %v", r.Path, r.Guessed)
		}
	}
}

func TestSubtreeOfGuessedPaths(t *testing.T) {
	found := expectOfSource(t, "", `func main() {
	http.HandleFunc("POST /a/", func(w http.ResponseWriter, r *http.Request) { if r.URL.Path == "/a/b" { create(w, r) } })
	http.HandleFunc("POST /c/", create)
}`, "\nPOST /a/b <create> json(Name)\nPOST /c/ <create> json(Name)")
	if len(found) != 2 || found[0].Subtree != "/a/" || found[1].Subtree != "" {
		t.Errorf("got %+v, want the subtree /a/ for the first route only", found)
	}
}

func TestPrefixesOfInnerRouters(t *testing.T) {
	expectOfSource(t, `"github.com/gorilla/mux"`, `func main() {
	cut, kept, stripped := http.NewServeMux(), http.NewServeMux(), http.NewServeMux()
	cut.HandleFunc("GET /x", show)
	kept.HandleFunc("GET /kept/x", show)
	stripped.HandleFunc("GET /x", show)
	http.HandleFunc("/cut/", func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = strings.TrimPrefix(r.URL.Path, "/cut")
		cut.ServeHTTP(w, r)
	})
	mux.NewRouter().PathPrefix("/kept").Handler(kept)
	http.ListenAndServe(":80", http.StripPrefix("/stripped", stripped))
}`, "\nGET /cut/x <show>\nGET /kept/x <show>\nGET /stripped/x <show>")
}

func TestConstraintsThatHandlersCheck(t *testing.T) {
	expectOfSource(t, "", `
var address = regexp.MustCompile(".+@.+")
func main() {
	http.HandleFunc("POST /a", func(w http.ResponseWriter, r *http.Request) {
		var in struct { Long, Code, Runes, Mail, Version, Size, Password, Confirm, Free string; Age int; Limit *int }
		json.NewDecoder(r.Body).Decode(&in)
		switch {
		case 20 > len(in.Long), len(in.Code) != 4, utf8.RuneCountInString(in.Runes) >= 9, !address.MatchString(in.Mail), in.Version != "v2",
			!slices.Contains([]string{"s", "m"}, in.Size), in.Password != in.Confirm, !(in.Age > 17 && in.Age <= 99), *in.Limit < 5:
			w.WriteHeader(http.StatusBadRequest)
		case len(in.Free) > 3:
			log.Print("long")
		}
	})
}`, "\nPOST /a <main> json(Long![20,0] Code[4,4] Runes[0,8] Mail~email Version!=v2 Size=s|m Password Confirm==Password Free "+
		"Age:integer![18,99] Limit:integer[5,0])")
}

func TestFormatsOfTypesAndTags(t *testing.T) {
	expectOfSource(t, "", `
type day struct{ t time.Time }
func (d *day) UnmarshalJSON(b []byte) (err error) { d.t, err = time.Parse("\"02.01.2006\"", string(b)); return }
type level int
func (l *level) UnmarshalText(b []byte) error { switch string(b) { case "low", "high": return nil }; return errors.New("") }
type weight int
func (*weight) UnmarshalText([]byte) error { return nil }
func (w weight) MarshalJSON() ([]byte, error) { return []byte(fmt.Sprintf("\"%d kg\"", w)), nil }
type body struct {
	Day day; Level level; Weight weight
	Color string `+"`enum:\"red,blue\" required:\"true\"`"+`
	Site string `+"`format:\"uri\" maxLength:\"80\"`"+`
}
func main() { http.HandleFunc("POST /a", func(w http.ResponseWriter, r *http.Request) { json.NewDecoder(r.Body).Decode(&body{}) }) }`,
		"\nPOST /a <main> json(Day~02.01.2006 Level=low|high Weight=100 kg Color!=red|blue Site~url[0,80])")
}

func TestMatchersAndMiddlewareOfPrefixes(t *testing.T) {
	expectOfSource(t, `"github.com/gorilla/mux"; "github.com/gofiber/fiber/v2"`, `
func ping(c *fiber.Ctx) error { return nil }
func main() {
	mux.NewRouter().HandleFunc("/search", show).Queries("q", "{q}").Methods("GET")
	app := fiber.New()
	app.Use("/private", func(c *fiber.Ctx) error { c.Get("Authorization"); return c.Next() })
	app.Get("/private/ping", ping)
	app.Get("/public/ping", ping)
}`, "\nGET /private/ping <ping> Authorization\nGET /public/ping <ping>\nGET /search <show> ?q!")
}

func TestRouterInTypeSwitch(t *testing.T) {
	expectOfSource(t, `"github.com/gin-gonic/gin"`, `
func register(router any) { switch g := router.(type) { case *gin.RouterGroup: g.GET("/x", func(*gin.Context) {}) } }
func main() { register(gin.New().Group("/api")) }`, "\nGET /api/x <register>")
}

// TestModuleThatCannotBeBuilt checks that Find needs no dependencies, toolchain or valid go.mod, and downloads nothing.
func TestModuleThatCannotBeBuilt(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("Find downloads %s", r.URL)
		http.NotFound(w, r)
	}))
	defer proxy.Close()
	t.Setenv("GOPROXY", proxy.URL)
	t.Setenv("GOFLAGS", "-tags=extra")
	t.Setenv("GOWORK", "")
	for _, rest := range []string{"go 1.24\nrequire example.com/absent v1.2.3\n", "go 1.999\n", "no directive\n"} {
		inModule(t, map[string]string{
			"go.mod":     "module app\n" + rest,
			"main.go":    "package main\nimport (_ \"app/api\"; _ \"example.com/absent\")\nfunc main() {}\n",
			"api/api.go": "//go:build extra\n\npackage api" + serving("/api"),
		})
		expect(t, ".", "", "\nGET /api <init>")
	}
}

func TestWorkspaceThatOnlyTheGoCommandFinds(t *testing.T) {
	inModule(t, map[string]string{
		"other.work": "go 1.24\nuse ./app\nuse ./lib\n",
		"app/go.mod": "module app\n", "app/main.go": "package main\nimport _ \"lib\"\nfunc main() {}\n",
		"lib/go.mod": "module lib\n", "lib/lib.go": "package lib" + serving("/lib"),
	})
	work, err := filepath.Abs("other.work")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOFLAGS", "")
	t.Setenv("GOWORK", work)
	expect(t, "./app", "", "\nGET /lib <init>")
}
