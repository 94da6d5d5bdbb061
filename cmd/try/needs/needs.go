package needs

import (
	"context"
	"fmt"
	"strings"
)

// A Kind identifies a type of server that a program may depend on, such as PostgreSQL or Redis.
type Kind string

// The kinds of server for which Find can generate settings. It also reports others, such as "mongodb", "rabbitmq"
// and "elasticsearch".
const (
	Postgres Kind = "postgres"
	MySQL    Kind = "mysql"
	Redis    Kind = "redis"
	Kafka    Kind = "kafka"
	S3       Kind = "s3"
	NATS     Kind = "nats"
)

// A Server is a server for which the program imports a client.
type Server struct {
	Kind   Kind
	Import string // the import path of the client
	Ports  []int  // the default port, followed by any others that the settings or the source mention

	// Optional is set if the program may start without this server: either it also has an embedded store and its
	// settings do not select this server, or its settings select another database.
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

// A Script is the SQL of one file. Each statement ends with a semicolon.
type Script struct{ Path, SQL string }

// Needs lists the requirements for starting a program.
type Needs struct {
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
	Schema map[Kind][]Script

	// Migrates is set if the program appears to create its tables at startup.
	Migrates bool
}

// needsFinder holds the state of Find while it works out which servers, variables and files a program needs to start.
type needsFinder struct {
	Needs
	src           *programSource
	tree          *fileList
	uses          *usageGraph
	vars          *envVarSet
	configs       []*configFile
	missingConfig string   // a configuration file that the source names and that has no example
	subcommands   []string // subcommands that appear to start a server
	embedded      bool     // the program imports an embedded store
	database      Kind     // the database that the program will use, if any
}

// Find analyzes the main package pkg, which is resolved as by the go command in the current directory. tags are
// comma-separated build tags. given holds variables of the form NAME=VALUE, which override all other values,
// including those in Files.
func Find(ctx context.Context, pkg, tags string, given []string) (*Needs, error) {
	var settings []Setting
	for i, g := range given {
		name, value, ok := strings.Cut(g, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("needs: the environment variable at position %d is not of the form NAME=VALUE", i+1)
		}
		settings = append([]Setting{{name, value, Given}}, settings...) // the last value for a name wins
	}
	src, err := loadSource(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	f := &needsFinder{src: src, tree: listFiles(src.root), uses: buildUsageGraph(src)}
	f.Files = map[string]string{}
	f.vars = findEnvVars(src, f.uses)
	f.findServers()
	f.findConfigs()
	written, err := f.settingsFromFiles()
	if err != nil {
		return nil, err
	}
	settings = append(settings, written...)
	f.chooseDatabase(settings)
	f.fillEnv(settings)
	f.replaceUnusableConfigValues()
	f.generateConfig()
	f.replaceDotenvFiles()
	f.copyFilesToImagePaths()
	f.addDataDirs()
	f.findCandidateArgs()
	f.findPorts()
	f.findSchema()
	f.Migrates = migratesAtStartup(src, f.migrationsEnabled())
	return &f.Needs, nil
}
