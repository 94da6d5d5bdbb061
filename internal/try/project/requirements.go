package project

import (
	"slices"
)

// ServerKind identifies a type of server, such as PostgreSQL or Redis.
type ServerKind string

// The kinds of server for which settings can be generated.
const (
	Postgres ServerKind = "postgres"
	MySQL    ServerKind = "mysql"
	Redis    ServerKind = "redis"
	Kafka    ServerKind = "kafka"
	S3       ServerKind = "s3"
	NATS     ServerKind = "nats"
)

// A Server is a server for which the program imports a client library.
type Server struct {
	Kind     ServerKind
	Import   string
	Ports    []int
	Optional bool
}

// A Setting is an environment variable, or an entry of a configuration file. Its value may be a secret.
type Setting struct {
	Name, Value string
	From        string // the path of a file, MadeUp or Given
}

// The values of Setting.From for a generated setting, and for one that the user gave.
const (
	MadeUp = "made up"
	Given  = "--env"
)

// SQLScript is the SQL of one file. Each statement ends with a semicolon.
type SQLScript struct{ Path, SQL string }

// Requirements is the result of an analysis. Package needs documents the fields that it exports.
type Requirements struct {
	Servers    []Server
	Database   ServerKind // the database that the program will use, if any
	Env, Spare []Setting
	Files      map[string]string
	Configs    []string
	Args       [][]string
	Schema     map[ServerKind][]SQLScript
	Migrates   bool
}

// HasSetting reports whether one of the settings has the given name.
func HasSetting(all []Setting, name string) bool {
	return slices.ContainsFunc(all, func(s Setting) bool { return s.Name == name })
}
