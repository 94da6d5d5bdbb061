package needs

import (
	"strings"
	"testing"
)

func TestGuessedVariablesOfCalls(t *testing.T) {
	n := find(t, files{"main.go": program(mysql+redis, `
const cacheKey = "REDIS_ADDR"
func get(key, fallback string) string { if v := os.Getenv(key); v != "" { return v }; return fallback }
func need(key string) string { v, ok := os.LookupEnv("APP_" + key); if !ok { panic(key) }; return v }
func wait(key string) time.Duration { d, _ := time.ParseDuration(need(key)); return d }
func unused() { need("UNUSED") }
func main() {
	sql.Open("mysql", os.Getenv("STORE"))
	redis.NewClient(&redis.Options{Addr: os.Getenv(cacheKey)})
	wait("GRACE")
	get("GREETING", "hello")
	if hook := os.Getenv("HOOK_URL"); hook != "" { call(hook) }
	workers, _ := strconv.Atoi(os.Getenv("THREADS"))
	for _, name := range []string{"TENANT"} { if os.Getenv(name) == "" { log.Fatal(name) } }
	cfg := config{Seal: os.Getenv("SEAL")}
	if len(cfg.Seal) != 16 { log.Fatal("16") }
	os.Getenv("HOME")
	http.ListenAndServe(":"+os.Getenv("PORT"), nil)
}`)})
	env := byName(n.Env)
	equal(t, "length of SEAL", len(env["SEAL"]), 16)
	delete(env, "SEAL")
	equal(t, "Env", env, map[string]string{
		"STORE": "app:app@tcp(localhost:3306)/app?parseTime=true", "REDIS_ADDR": "localhost:6379",
		"APP_GRACE": "1h", "THREADS": "10", "TENANT": "app", "PORT": "8080",
	})
	equal(t, "Spare", byName(n.Spare), map[string]string{"GREETING": "hello", "HOOK_URL": "http://localhost:3000"})
}

func TestGuessedVariablesOfTags(t *testing.T) {
	for name, c := range map[string]struct {
		imports, code string
		want          map[string]string
	}{
		"caarlos0": {"github.com/caarlos0/env/v11", `type Config struct {
			DB   DB ´envPrefix:"DB_"´
			Mode string ´env:"MODE,required" validate:"oneof=prod local"´
			Name string ´env:"TITLE"´ }
			type DB struct { Host string ´env:"HOST"´; SSL string ´env:"SSLMODE" envDefault:"require"´; Port int ´env:"PORT" envDefault:"5432"´ }`,
			map[string]string{"DB_HOST": "localhost", "DB_SSLMODE": "disable", "MODE": "local"}},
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
			equal(t, "Env", byName(find(t, files{"main.go": program(pq+c.imports, c.code)}).Env), c.want)
		})
	}
}

func TestGuessesOmitSecretsOfTheUser(t *testing.T) {
	n := find(t, files{
		"main.go":      program(pq, `func main() { flag.String("dsn", "x", ""); os.Getenv("API_KEY") }`),
		".env":         "DSN=postgres://me:hunter2@db/x\nMINE=hunter2\n",
		"Makefile":     "run:\n\tgo run . -dsn=${DSN}\n",
		"compose.yaml": "services:\n  db: {image: postgres, environment: {POSTGRES_DB: x}}\n  api:\n    build: .\n    environment: [\"API_KEY=${MINE}\", \"REGION=${REGION:-north}\"]\n",
	})
	equal(t, "Args", n.Args, [][]string{{"-dsn=" + postgresURL}})
	equal(t, "from compose", n.Env[2:4], []Setting{{"API_KEY", "hunter2", ".env"}, {"REGION", "north", "compose.yaml"}})
}

func TestGuessedConfigFiles(t *testing.T) {
	viper := `func main() { viper.SetConfigName("config"); viper.AddConfigPath("./conf") }`
	for name, c := range map[string]struct{ tree, want files }{
		"YAML from its example": {
			files{"main.go": program(pq+"github.com/spf13/viper", viper), "conf/config.example.yaml": "server:\n  port: 0 # any\n  anyPort: false\ndb:\n  host:\n  sslMode: require\n  user: ${WHO:-me}\n  name: shop\n"},
			files{"conf/config.yaml": "server:\n  port: 8080 # any\n  anyPort: false\ndb:\n  host: \"localhost\"\n  sslMode: \"disable\"\n  user: \"me\"\n  name: \"given\"\n"},
		},
		"JSON": {
			files{"main.go": program(redis, `func main() { os.Open("config.json") }`), "config.json": "{\n \"redis\": {\n  \"tls\": true,\n  \"addr\": \"\"\n }\n}"},
			files{"config.json": "{\n \"redis\": {\n  \"tls\": false,\n  \"addr\": \"localhost:6379\"\n }\n}"},
		},
		"usable as it is": {files{"main.go": program(pq, `func main() { os.Open("app.ini") }`), "app.ini": "[db]\r\nhost = db\r\n"}, files{}},
		"TOML from the struct": {
			files{"main.go": program(pq, `type Config struct { Port int ´toml:"port"´; Motto string; DB struct { URL string } ´toml:"db"´ }
				func main() { toml.DecodeFile("config.toml", &c) }`)},
			files{"config.toml": "port = 8080\n[db]\nurl = \"" + postgresURL + "\"\n"},
		},
		"paths of an image": {
			files{"main.go": program("modernc.org/sqlite", `func main() { migrate.New("file:///app/migrations", "./data/app.db") }`), "migrations/1_a.up.sql": "SELECT 1;"},
			files{"app/migrations/1_a.up.sql": "SELECT 1;", "data/.keep": ""},
		},
		"folders that it makes": {files{"main.go": program("modernc.org/sqlite", `func main() { os.MkdirAll("data", 0); open("./data/app.db") }`)}, files{}},
	} {
		t.Run(name, func(t *testing.T) { equal(t, "Files", find(t, c.tree, "DB_NAME=given").Files, c.want) })
	}
}

func TestGuessedArgsAndMigrates(t *testing.T) {
	const cobra = `var rootCmd = &cobra.Command{Use: "api", Run: help}
		var serve = &cobra.Command{Use: "serve [flags]", Run: run}
		var up = &cobra.Command{Use: "migrate", Run: func() { db.AutoMigrate(&User{}) }}
		func main() { rootCmd.AddCommand(serve, up); up.Flags().String("steps", "", ""); up.MarkFlagRequired("steps") }`
	for name, c := range map[string]struct {
		code, dockerfile string
		args             [][]string
		migrates         bool
	}{
		"subcommand":   {code: cobra, args: [][]string{{"serve"}}},
		"flag":         {code: `func main() { flag.StringVar(&c.dsn, "db-dsn", "", ""); flag.String("note", "", ""); setup() }; func setup() { goose.Up(db, ".") }`, args: [][]string{{"--db-dsn=" + postgresURL}}, migrates: true},
		"Dockerfile":   {code: `func main() { flag.Bool("public", false, "") }`, dockerfile: "ENTRYPOINT [\"/app\"]\nCMD [\"-public\"]", args: [][]string{{"-public"}}},
		"another's":    {code: `func main() {}`, dockerfile: `CMD ["nginx", "-g", "daemon off;"]`},
		"own runner":   {code: `func main() { fs.ReadDir(embedded, "migrations") }`, migrates: true},
		"switched off": {code: `func main() { if *migrate { db.Exec("CREATE TABLE a (b int)") } }`},
		"switched on":  {code: `func main() { migrate := os.Getenv("AUTO_MIGRATE") == "true"; if migrate { db.Exec("CREATE TABLE a (b int)") } }`, migrates: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := find(t, files{"main.go": program(pq, c.code), "Dockerfile": c.dockerfile})
			equal(t, "Args", n.Alternatives[1].Args, c.args)
			equal(t, "Migrates", n.Migrates, c.migrates)
		})
	}
}

func TestArgsOfDeploymentFiles(t *testing.T) {
	code := program("flag", `func main() { flag.String("role", "", "") }`)
	for name, c := range map[string]struct {
		tree files
		want [][]string
	}{
		"Dockerfile":      {files{"Dockerfile": `CMD ["/app", "-role", "front"]`}, [][]string{{"-role", "front"}}},
		"Makefile":        {files{"Makefile": "run:\n\tgo run . -role=front > log\n"}, [][]string{{"-role=front"}}},
		"compose file":    {files{"compose.yaml": "services:\n  api: {build: ., command: -role front}\n"}, [][]string{{"-role", "front"}}},
		"unknown flag":    {files{"Dockerfile": `CMD ["/worker", "-queue", "mail"]`}, nil},
		"another package": {files{"Makefile": "run:\n\tgo run ./worker -role=back\n"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c.tree["main.go"] = code
			n := find(t, c.tree)
			equal(t, "Args", n.Args, c.want)
			equal(t, "basic Args", n.Alternatives[0].Args, nil)
		})
	}
}

func TestChoicesAndNestedKeys(t *testing.T) {
	n := find(t, files{"main.go": program(pq+"github.com/spf13/viper", `
		type Config struct { DB struct { URL string ´mapstructure:"url"´ } ´mapstructure:"db"´ }
		func main() {
			viper.SetEnvPrefix("shop"); viper.AutomaticEnv(); viper.GetInt("server.port")
			switch os.Getenv("STORAGE") { case "disk", "volume": default: log.Fatal("invalid") }
		}`)})
	equal(t, "Env", byName(n.Env), map[string]string{"SHOP_DB_URL": postgresURL, "SHOP_SERVER_PORT": "8080", "PGSSLMODE": "disable"})
	equal(t, "STORAGE", byName(n.Spare)["STORAGE"], "disk")
}

// TestExplicitSettingsOverrideGuesses checks the variables of the caller, and the files of the repository.
func TestExplicitSettingsOverrideGuesses(t *testing.T) {
	code := program(pq, `
		type Config struct { Port int ´json:"port"´ }
		func main() {
			os.Open("config.json")
			if len(os.Getenv("SEAL")) != 4 || len(os.Getenv("STAMP")) != 4 { log.Fatal() }
		}`)
	n := find(t, files{"main.go": code})
	equal(t, "guessed lengths", []int{len(byName(n.Env)["SEAL"]), len(byName(n.Env)["STAMP"])}, []int{4, 4})
	equal(t, "guessed Files", n.Files, files{"config.json": "{\n  \"port\": 8080\n}"})
	findEach(t, files{"main.go": code, ".env": "SEAL=file\nSTAMP=file\n", "config.json": "{\n\"port\": 81\n}"}, []string{"SEAL=x"}, func(t *testing.T, n *Requirements) {
		equal(t, "Env", n.Env[:2], []Setting{{"SEAL", "x", Given}, {"STAMP", "file", ".env"}})
		equal(t, "Files", n.Files, files{})
	})
}

// TestGuessesAddToBasicResult checks that the combined result keeps the findings of the basic analysis.
func TestGuessesAddToBasicResult(t *testing.T) {
	n := find(t, files{
		"main.go":            program("flag", `func main() { flag.String("addr", "", ""); flag.Bool("public", false, "") }`),
		"tools/.env.example": "REGION=north\n",
		"app.example.ini":    "name = shop\n",
		"Dockerfile":         `CMD ["/app", "-public"]`,
	})
	equal(t, "guessed Env", n.Alternatives[1].Env, nil)
	equal(t, "Env", n.Env, []Setting{{"REGION", "north", "tools/.env.example"}})
	equal(t, "Files", n.Files, files{"app.ini": "name = shop\n"})
	equal(t, "Args", n.Args, [][]string{{"--addr=:8080"}, {"-addr=:8080"}, {"-public"}})
}

func TestSchemaOutsideModule(t *testing.T) {
	const table = "CREATE TABLE a (id int);"
	for name, c := range map[string]struct{ more, want string }{
		"in the repository":      {".git/HEAD", "../migrations/1_a.sql"},
		"without a repository":   {"", ""},
		"also within the module": {".git/HEAD backend/a.sql", "a.sql"},
		"of another module":      {".git/HEAD migrations/go.mod", ""},
	} {
		t.Run(name, func(t *testing.T) {
			tree := files{"backend/go.mod": "module example.com/app\n", "backend/main.go": program(pq, "func main() {}"), "migrations/1_a.sql": table}
			for p := range strings.FieldsSeq(c.more) {
				tree[p] = table
			}
			writeFiles(t, tree)
			t.Chdir("backend")
			n, err := Find(t.Context(), ".", "", nil)
			if err != nil {
				t.Fatal(err)
			}
			var paths []string
			for _, s := range n.Schema[Postgres] {
				paths = append(paths, s.Path)
			}
			equal(t, "Schema", strings.Join(paths, " "), c.want)
		})
	}
}

// TestFailedGuessIsNoError uses a .env file that only the fallbacks know to be loaded.
func TestFailedGuessIsNoError(t *testing.T) {
	n := find(t, files{
		"main.go":      program("github.com/spf13/viper", `func main() { viper.SetConfigName("app"); viper.SetConfigType("env"); viper.AddConfigPath("conf") }`),
		"conf/app.env": "KEY=\x00\x00",
	}, "A=1")
	equal(t, "Env", n.Env, []Setting{{"A", "1", Given}})
	equal(t, "alternatives", len(n.Alternatives), 1)
}
