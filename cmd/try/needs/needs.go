package needs

import (
	"context"
	"fmt"
	"strings"
)

// A Kind is a kind of server.
type Kind string

// The kinds whose settings Find can make up. It reports others too, such as "mongodb", "rabbitmq" and "elasticsearch".
const (
	Postgres Kind = "postgres"
	MySQL    Kind = "mysql"
	Redis    Kind = "redis"
	Kafka    Kind = "kafka"
	S3       Kind = "s3"
	NATS     Kind = "nats"
)

// A Server is one that the program has a client for.
type Server struct {
	Kind   Kind
	Import string // the import that shows it
	Ports  []int  // the usual one first, then all that the settings and the source name for it

	// Optional says that the program may start without it: it has an embedded store too and its settings do not choose
	// this server, or they choose another database.
	Optional bool
}

// A Setting is an environment variable, or an entry of a configuration file. Its value may be a secret.
type Setting struct {
	Name, Value string
	From        string // the path of a file, MadeUp or Given
}

// The origins of a Setting that are no file.
const (
	MadeUp = "made up"
	Given  = "--env"
)

// A Script is the SQL of one file. Each statement ends with a semicolon.
type Script struct{ Path, SQL string }

// Needs is what a program needs in order to start.
type Needs struct {
	Servers []Server

	// Env has the given variables, those of the repository's files, and made-up values for those that the program cannot
	// start without.
	Env []Setting

	// Spare has values for the other variables that the source reads. They are for a program that does not start with Env.
	Spare []Setting

	// Files are missing or must differ. Their paths have slashes and start at the working directory, which is the root
	// of a simulated disk.
	Files map[string]string

	// Configs are the paths of the configuration files that the program seems to read, or of their examples.
	Configs []string

	// Args are for a program that does not serve without arguments. The likeliest come first.
	Args [][]string

	// Schema makes the tables of Postgres and MySQL.
	Schema map[Kind][]Script

	// Migrates says that the program seems to make its tables when it starts.
	Migrates bool
}

// A finder holds what one call of Find knows.
type finder struct {
	Needs
	src           *source
	tree          *tree
	uses          *uses
	vars          *variables
	configs       []*config
	missingConfig string   // the path of a configuration file that the source names and the repository has no example of
	subcommands   []string // those that seem to serve
	embedded      bool     // the program imports an embedded store
	database      Kind     // the one that the program will use, if any
}

// Find reads the main package pkg, as the go command names it in the current directory. tags are build tags, separated by
// commas. given are variables of the form NAME=VALUE. They win over all others, in Files too.
func Find(ctx context.Context, pkg, tags string, given []string) (*Needs, error) {
	var settings []Setting
	for i, g := range given {
		name, value, ok := strings.Cut(g, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("needs: given variable %d is not of the form NAME=VALUE", i+1)
		}
		settings = append([]Setting{{name, value, Given}}, settings...) // the last one of a name counts
	}
	src, err := load(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	f := &finder{src: src, tree: walk(src.root), uses: findUses(src)}
	f.Files = map[string]string{}
	f.vars = findVariables(src, f.uses)
	f.findServers()
	f.findConfigs()
	written, err := f.settingsFromFiles()
	if err != nil {
		return nil, err
	}
	settings = append(settings, written...)
	f.chooseDatabase(settings)
	f.fillEnv(settings)
	f.fixConfigs()
	f.generateConfig()
	f.writeDotenvs()
	f.copyImageFiles()
	f.makeDirs()
	f.findArgs()
	f.findPorts()
	f.findSchema()
	f.Migrates = migrates(src, f.migrationsOn())
	return &f.Needs, nil
}
