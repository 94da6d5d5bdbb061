package needs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// ServerKind identifies a type of server that a program may depend on, such as PostgreSQL or Redis.
type ServerKind string

// The kinds of server for which Find can generate settings. It also reports others, such as "mongodb", "rabbitmq"
// and "elasticsearch".
const (
	Postgres ServerKind = "postgres"
	MySQL    ServerKind = "mysql"
	Redis    ServerKind = "redis"
	Kafka    ServerKind = "kafka"
	S3       ServerKind = "s3"
	NATS     ServerKind = "nats"
)

// A Server is a server, such as a database, that the analyzed program may need because it imports a client library for
// it.
type Server struct {
	Kind   ServerKind
	Import string // the import path of the client
	Ports  []int  // the default port, followed by any others that the settings or the source mention

	// Optional is true if the program may be able to start without this server. That is the case if its settings select
	// another database, or if it also has an embedded database.
	Optional bool
}

// A Setting is an environment variable, or an entry of a configuration file. Its value may be a secret.
type Setting struct {
	Name, Value string
	From        string // the path of a file, MadeUp or Given
}

// Special values of Setting.From, for a setting that does not come from a file: MadeUp if Find generated its value, and
// Given if the caller passed it.
const (
	MadeUp = "made up"
	Given  = "--env"
)

// SQLScript is the SQL of one file. Each statement ends with a semicolon.
type SQLScript struct{ Path, SQL string }

// Requirements lists the requirements for starting a program.
type Requirements struct {
	Servers []Server

	// Env holds the variables passed to Find, those from the repository's files, and generated values for those
	// without which the program cannot start.
	Env []Setting

	// Spare holds optional environment variables: those that the program reads and that are not in Env, each with a
	// suggested value. The caller can add them if the program does not start with Env alone.
	Spare []Setting

	// Files holds the contents of files that are missing or must be changed. The paths are slash-separated and
	// relative to the working directory, which is the root of a simulated disk.
	Files map[string]string

	// Configs are the paths of the configuration files that the program seems to read, or of their examples.
	Configs []string

	// Args holds candidate command-line argument lists to try, most likely first, if the program does not serve without
	// arguments.
	Args [][]string

	// Schema holds the scripts that create the tables for Postgres and MySQL.
	Schema map[ServerKind][]SQLScript

	// Migrates is true if the program may create its tables at startup.
	Migrates bool

	// GRPC is true if the program imports gRPC.
	GRPC bool

	// Alternatives holds the result of each analysis that the other fields combine. The first relies on the files of
	// the module and on the names of settings. The second, if any, guesses more. A caller that can start the program
	// repeatedly should try them in this order, so that a wrong guess does no harm.
	Alternatives []*Requirements
}

// Find analyzes the main package pkg, which is resolved as by the go command in the current directory. tags are
// comma-separated build tags. given holds variables of the form NAME=VALUE, which override all other values,
// including those in Files.
func Find(ctx context.Context, pkg, tags string, given []string) (*Requirements, error) {
	var settings []project.Setting
	for i, g := range given {
		name, value, ok := strings.Cut(g, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("needs: the environment variable at position %d is not of the form NAME=VALUE", i+1)
		}
		settings = slices.Insert(settings, 0, project.Setting{Name: name, Value: value, From: Given}) // the last value for a name wins
	}
	src, err := loadSource(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	tree := project.ListFiles(src.Root)
	basic, err := findBasic(src, tree, settings)
	if err != nil {
		return nil, err
	}
	result, alternatives := basic, []*project.Requirements{basic}
	if guessed, err := fallback.Startup(src.Source, tree, settings); err == nil { // a guess must not cause an error
		result, alternatives = combine(basic, guessed), append(alternatives, guessed)
	}
	found := export(result, src)
	for _, r := range alternatives {
		found.Alternatives = append(found.Alternatives, export(r, src))
	}
	return found, nil
}

// requirementsFinder holds the state of the basic analysis.
type requirementsFinder struct {
	project.Requirements
	src           *programSource
	tree          project.FileList
	vars          map[string]envVar
	configPaths   []string // where the program looks for each of Configs
	configEntries []project.Setting
}

// findBasic derives the requirements from the files of the module and from the names of the settings.
func findBasic(src *programSource, tree project.FileList, given []project.Setting) (*project.Requirements, error) {
	f := &requirementsFinder{src: src, tree: tree, vars: map[string]envVar{}}
	f.Servers, f.Files, f.Schema = src.Servers(), map[string]string{}, map[project.ServerKind][]project.SQLScript{}
	f.findEnvVars()
	f.findConfigFiles()
	written, err := f.settingsFromFiles()
	if err != nil {
		return nil, err
	}
	settings := slices.Concat(given, written)
	f.chooseDatabase(settings)
	f.buildEnv(settings)
	f.adaptConfigFiles()
	f.findCandidateArgs()
	f.findServerPorts()
	for _, k := range []project.ServerKind{project.Postgres, project.MySQL} {
		if f.ServerOfKind(k) != nil {
			f.Schema[k] = f.findSchema(k)
		}
	}
	maps.DeleteFunc(f.Schema, func(_ project.ServerKind, scripts []project.SQLScript) bool { return len(scripts) == 0 })
	f.Migrates = src.mayMigrate()
	return &f.Requirements, nil
}
