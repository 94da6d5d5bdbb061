package needs

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

type files = map[string]string

// writeFiles changes to a new temporary directory and writes tree into it.
func writeFiles(t *testing.T, tree files) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range tree {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// program returns a main package. It need not compile, and its imports need not exist.
func program(imports, code string) string {
	text := "package main\n"
	for i := range strings.FieldsSeq(imports) {
		text += "import _ " + strconv.Quote(i) + "\n"
	}
	return text + strings.ReplaceAll(code, "´", "`")
}

func find(t *testing.T, tree files, given ...string) *Requirements {
	t.Helper()
	tree["go.mod"] = "module example.com/app\n\ngo 1.22\n"
	writeFiles(t, tree)
	n, err := Find(t.Context(), ".", "", given)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// findBasicOnly returns the result of the basic analysis.
func findBasicOnly(t *testing.T, tree files, given ...string) *Requirements {
	t.Helper()
	return find(t, tree, given...).Alternatives[0]
}

// findEach calls check with the combined result, and with the result of each analysis.
func findEach(t *testing.T, tree files, given []string, check func(t *testing.T, n *Requirements)) {
	t.Helper()
	n := find(t, tree, given...)
	for name, result := range map[string]*Requirements{"combined": n, "basic": n.Alternatives[0], "guessed": n.Alternatives[1]} {
		t.Run(name, func(t *testing.T) { check(t, result) })
	}
}

func byName(settings []Setting) map[string]string {
	m := map[string]string{}
	for _, s := range settings {
		m[s.Name] = s.Value
	}
	return m
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func inUTF16(text string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

const (
	pq          = "github.com/lib/pq "
	mysql       = "github.com/go-sql-driver/mysql "
	redis       = "github.com/redis/go-redis/v9 "
	postgresURL = "postgres://app:app@localhost:5432/app?sslmode=disable"
)

func TestVariablesOfCalls(t *testing.T) {
	n := findBasicOnly(t, files{"main.go": program(mysql+redis, `
const cacheKey = "REDIS_ADDR"
func get(key, fallback string) string { if v := os.Getenv(key); v != "" { return v }; return fallback }
func mustEnv(key string) string { v, ok := os.LookupEnv(key); if !ok { panic(key) }; return v }
func main() {
	sql.Open("mysql", os.Getenv("STORE"))
	redis.NewClient(&redis.Options{Addr: os.Getenv(cacheKey)})
	time.ParseDuration(mustEnv("APP_GRACE"))
	get("GREETING", "hello")
	if hook := os.Getenv("HOOK_URL"); hook != "" { call(hook) }
	workers, _ := strconv.Atoi(os.Getenv("THREADS"))
	for _, name := range []string{"TENANT_NAME"} { if os.Getenv(name) == "" { log.Fatal(name) } }
	addr := os.Getenv("HTTP_ADDR"); if addr == "" { addr = ":1" }
	os.Getenv("HOME")
	http.ListenAndServe(":"+os.Getenv("PORT"), nil)
}`)})
	env := byName(n.Env)
	equal(t, "Env", env, map[string]string{
		"STORE": "app:app@tcp(localhost:3306)/app?parseTime=true", "REDIS_ADDR": "localhost:6379",
		"APP_GRACE": "1h", "THREADS": "10", "PORT": "8080",
	})
	equal(t, "Spare", byName(n.Spare), map[string]string{"GREETING": "hello", "TENANT_NAME": "app", "HTTP_ADDR": ":1", "HOOK_URL": "http://localhost:3000"})
}

func TestVariablesOfTags(t *testing.T) {
	for name, c := range map[string]struct {
		imports, code string
		want          map[string]string
	}{
		"caarlos0": {"github.com/caarlos0/env/v11", `type Config struct {
			DB   DB ´envPrefix:"DB_"´
			Mode string ´env:"MODE,required"´
			Name string ´env:"TITLE"´ }
			type DB struct { Host string ´env:"HOST"´; SSL string ´env:"SSLMODE" envDefault:"require"´; Port int ´env:"PORT" envDefault:"5432"´ }`,
			map[string]string{"DB_HOST": "localhost", "DB_SSLMODE": "disable", "MODE": "development"}},
		"address beside a port": {"", `type Config struct { At string ´env:"DB_ADDRESS"´; Port int ´env:"DB_PORT"´ }`,
			map[string]string{"DB_ADDRESS": "localhost", "DB_PORT": "5432"}},
		"envconfig": {"github.com/kelseyhightower/envconfig", `type Config struct { DatabaseURL string ´split_words:"true"´; Debug bool ´required:"true"´ }
			func main() { envconfig.Process("shop", &c) }`,
			map[string]string{"SHOP_DATABASE_URL": postgresURL, "SHOP_DEBUG": "false"}},
		"viper": {"github.com/spf13/viper", `type Config struct { Source string ´mapstructure:"DB_SOURCE"´; Wait time.Duration ´mapstructure:"TOKEN_DURATION"´ }
			func main() { viper.AutomaticEnv() }`,
			map[string]string{"DB_SOURCE": postgresURL, "TOKEN_DURATION": "1h"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want["PGSSLMODE"] = "disable"
			equal(t, "Env", byName(findBasicOnly(t, files{"main.go": program(pq+c.imports, c.code)}).Env), c.want)
		})
	}
}

func TestDotenv(t *testing.T) {
	const example = `# settings
export DB_USER=shop # a comment
DB_PORT=
DB_PASSWORD="<your password>"
DATABASE_URL=postgres://${DB_USER}@db:6543/shop?sslmode=require
REDIS_URL='rediss://cache:7001'
MOTTO="it's $$5
a piece"
PORT=0
REDIS_ADDR=addr:port
LEVEL=info
`
	code := program(pq+redis+"github.com/joho/godotenv", `func main() { godotenv.Load() }`)
	for name, text := range map[string]string{"plain": example, "mark and CRLF": "\ufeff" + strings.ReplaceAll(example, "\n", "\r\n"), "UTF-16": inUTF16(example)} {
		check := func(t *testing.T, n *Requirements) {
			want := map[string]string{
				"DB_USER": "shop", "DB_PORT": "5432", "DB_PASSWORD": "app", "DATABASE_URL": "postgres://shop@db:6543/shop?sslmode=disable",
				"REDIS_URL": "redis://cache:7001", "MOTTO": "it's $$5\na piece", "PORT": "8080", "LEVEL": "debug", "REDIS_ADDR": "localhost:6379", "PGSSLMODE": "disable",
			}
			equal(t, "Env", byName(n.Env), want)
			written := byName(exportSettings(project.ParseDotenv(n.Files[".env"], "")))
			written["MOTTO"] = project.ExpandVariables(written["MOTTO"], nil)
			equal(t, ".env", written, want)
			equal(t, "Servers", n.Servers, []Server{{Postgres, "github.com/lib/pq", []int{5432, 6543}, false}, {Redis, "github.com/redis/go-redis/v9", []int{6379, 7001}, false}})
		}
		t.Run(name, func(t *testing.T) {
			findEach(t, files{"main.go": code, ".ENV.Example": text}, []string{"LEVEL=warn", "LEVEL=debug"}, check)
		})
	}
}

func TestSecretsOfTheUser(t *testing.T) {
	n := findBasicOnly(t, files{
		"main.go":      program(pq, `func main() { flag.String("dsn", "", ""); os.Getenv("API_KEY") }`),
		".env":         "DSN=postgres://me:hunter2@db/x\nMINE=hunter2\n",
		"compose.yaml": "services:\n  db: {image: postgres, environment: {POSTGRES_DB: x}}\n  api:\n    build: .\n    environment: [\"API_KEY=${MINE}\", \"REGION=${REGION:-north}\"]\n",
	})
	equal(t, "Args", n.Args, [][]string{{"--dsn=" + postgresURL}})
	equal(t, "from compose", n.Env[2:4], []Setting{{"API_KEY", "hunter2", ".env"}, {"REGION", "north", "compose.yaml"}})
}

func TestChoiceOfDatabase(t *testing.T) {
	code := program(pq+mysql+"modernc.org/sqlite", `func main() { os.Getenv("DB_PORT") }`)
	for setting, want := range map[string]string{"OTHER=1": "", "DB_DRIVER=mysql": "mysql 3306", "DB_URL=postgres://db/x": "postgres 5432"} {
		findEach(t, files{"main.go": code}, []string{setting}, func(t *testing.T, n *Requirements) {
			got := ""
			for _, s := range n.Servers {
				if !s.Optional {
					got += string(s.Kind) + " " + byName(n.Env)["DB_PORT"]
				}
			}
			equal(t, setting, got, want)
		})
	}
}

func TestOnlyPackagesOfTheProgramCount(t *testing.T) {
	n := find(t, files{
		"main.go":          program("example.com/app/store", "func main() {}"),
		"store/store.go":   "package store\nimport _ \"gorm.io/driver/postgres\"\n",
		"store/kafka.go":   "//go:build kafka\n\npackage store\nimport _ \"github.com/IBM/sarama\"\n",
		"worker/worker.go": program(redis, "func main() {}"),
	})
	equal(t, "Servers", n.Servers, []Server{{Postgres, "gorm.io/driver/postgres", []int{5432}, false}})
	if n, err := Find(t.Context(), ".", "kafka", nil); err != nil || len(n.Servers) != 2 {
		t.Errorf("with a tag: %v, %v", n, err)
	}
}

func TestConfigFiles(t *testing.T) {
	viper := `func main() { viper.SetConfigName("config"); viper.AddConfigPath("./conf") }`
	for name, c := range map[string]struct{ tree, want files }{
		"YAML from its example": {
			files{"main.go": program(pq+"github.com/spf13/viper", viper), "conf/config.example.yaml": "server:\n  port: 0 # any\n  anyPort: false\ndb:\n  host: ''\n  sslMode: require\n  user: ${WHO:-me}\n  name: shop\n"},
			files{"conf/config.yaml": "server:\n  port: 8080 # any\n  anyPort: false\ndb:\n  host: \"localhost\"\n  sslMode: \"disable\"\n  user: \"me\"\n  name: \"given\"\n"},
		},
		"JSON": {
			files{"main.go": program(redis, `func main() { os.Open("config.json") }`), "config.json": "{\n \"redis\": {\n  \"tls\": true,\n  \"addr\": \"\"\n }\n}"},
			files{"config.json": "{\n \"redis\": {\n  \"tls\": false,\n  \"addr\": \"localhost:6379\"\n }\n}"},
		},
		"usable as it is": {files{"main.go": program(pq, `func main() { os.Open("app.ini") }`), "app.ini": "[db]\r\nhost = db\r\n"}, files{}},
	} {
		t.Run(name, func(t *testing.T) { equal(t, "Files", findBasicOnly(t, c.tree, "DB_NAME=given").Files, c.want) })
	}
}

func TestArgsAndMigrates(t *testing.T) {
	const cobra = `var rootCmd = &cobra.Command{Use: "shop", Run: help}
		var serve = &cobra.Command{Use: "serve [flags]", Run: run}
		var up = &cobra.Command{Use: "migrate", Run: func() { db.AutoMigrate(&User{}) }}
		func main() { rootCmd.AddCommand(serve, up); up.Flags().String("steps", "", ""); up.MarkFlagRequired("steps") }`
	for name, c := range map[string]struct {
		code     string
		args     [][]string
		migrates bool
	}{
		"subcommand":  {code: cobra, args: [][]string{{"serve"}}, migrates: true},
		"flag":        {code: `func main() { flag.StringVar(&c.dsn, "db-dsn", "", ""); flag.String("note", "", ""); setup() }; func setup() { goose.Up(db, ".") }`, args: [][]string{{"--db-dsn=" + postgresURL}}, migrates: true},
		"neither":     {code: `func main() {}`},
		"own runner":  {code: `func main() { fs.ReadDir(embedded, "migrations") }`, migrates: true},
		"switched on": {code: `func main() { migrate := os.Getenv("AUTO_MIGRATE") == "true"; if migrate { db.Exec("CREATE TABLE a (b int)") } }`, migrates: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := findBasicOnly(t, files{"main.go": program(pq, c.code)})
			equal(t, "Args", n.Args, c.args)
			equal(t, "Migrates", n.Migrates, c.migrates)
		})
	}
}

func TestChoiceOfSchema(t *testing.T) {
	findEach(t, files{
		"main.go":                       program(pq+mysql, "func main() {}"),
		"db/migrations/10_b.up.sql":     "ALTER TABLE a ADD c jsonb;",
		"db/migrations/2_a.up.sql":      "CREATE TABLE a (id bigserial);",
		"db/migrations/2_a.down.sql":    "DROP TABLE a;",
		"db/schema.sql":                 "CREATE TABLE a (id bigserial, c jsonb);",
		"db/query/a.sql":                "-- name: All :many\nSELECT * FROM a;",
		"init/data.sql":                 "INSERT INTO `m` VALUES (1);",
		"init/tables.sql":               "CREATE TABLE `m` (id int AUTO_INCREMENT);",
		"store/testdata/migrations.sql": "CREATE TABLE t (id int);",
	}, nil, func(t *testing.T, n *Requirements) {
		got := map[ServerKind][]string{}
		for _, k := range slices.Sorted(maps.Keys(n.Schema)) {
			for _, s := range n.Schema[k] {
				got[k] = append(got[k], s.Path)
			}
		}
		equal(t, "Schema", got, map[ServerKind][]string{Postgres: {"db/migrations/2_a.up.sql", "db/migrations/10_b.up.sql"}, MySQL: {"init/tables.sql", "init/data.sql"}})
	})
}

func TestBadInput(t *testing.T) {
	writeFiles(t, files{
		"go.mod": "module example.com/app\n", "main.go": program("github.com/joho/godotenv", "func main() { godotenv.Load() }"),
		".env": "KEY=hunter2\x00", "empty/1.down.sql": "DROP TABLE a;",
	})
	failure := func(_ any, err error) error { return err }
	for want, err := range map[string]error{
		".env is not a text file": failure(Find(t.Context(), ".", "", nil)),
		"NAME=VALUE":              failure(Find(t.Context(), ".", "", []string{"hunter2"})),
		"./absent":                failure(Find(t.Context(), "./absent", "", nil)),
		"empty contains no SQL":   failure(ReadSchema("empty")),
		"absent.sql":              failure(ReadSchema("absent.sql")),
	} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
