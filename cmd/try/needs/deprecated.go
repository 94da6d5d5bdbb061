// Package needs finds the requirements for starting a Go service.
//
// Deprecated: this package is an implementation detail of the program try. It forwards the names of release 0.5.0 and
// earlier to internal/try/needs, and gets no new ones.
package needs

import (
	"context"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
)

// Requirements lists the requirements for starting a program.
//
// Deprecated: see the package comment.
type Requirements = needs.Requirements

// Server is a server for which the program imports a client library.
//
// Deprecated: see the package comment.
type Server = needs.Server

// ServerKind identifies a type of server.
//
// Deprecated: see the package comment.
type ServerKind = needs.ServerKind

// The kinds of server for which Find can generate settings.
const (
	// Deprecated: see the package comment.
	Postgres = needs.Postgres
	// Deprecated: see the package comment.
	MySQL = needs.MySQL
	// Deprecated: see the package comment.
	Redis = needs.Redis
	// Deprecated: see the package comment.
	Kafka = needs.Kafka
	// Deprecated: see the package comment.
	S3 = needs.S3
	// Deprecated: see the package comment.
	NATS = needs.NATS
)

// Setting is an environment variable, or an entry of a configuration file.
//
// Deprecated: see the package comment.
type Setting = needs.Setting

// The values of Setting.From for a generated setting, and for one that the caller passed.
const (
	// Deprecated: see the package comment.
	MadeUp = needs.MadeUp
	// Deprecated: see the package comment.
	Given = needs.Given
)

// SettingsFile is a configuration, .env or key file.
//
// Deprecated: see the package comment.
type SettingsFile = needs.SettingsFile

// SQLScript is the SQL of one file.
//
// Deprecated: see the package comment.
type SQLScript = needs.SQLScript

// Find analyzes the main package pkg. given holds variables of the form NAME=VALUE, which override all others.
//
// Deprecated: see the package comment.
func Find(ctx context.Context, pkg, tags string, given []string) (*Requirements, error) {
	return needs.Find(ctx, pkg, tags, given)
}

// ReadSchema reads the SQL files at or below paths.
//
// Deprecated: see the package comment.
func ReadSchema(paths ...string) ([]SQLScript, error) { return needs.ReadSchema(paths...) }

// SettingsFiles reads the named files, and the files of the module at root that may hold secrets.
//
// Deprecated: see the package comment.
func SettingsFiles(root string, named ...string) []SettingsFile {
	return needs.SettingsFiles(root, named...)
}

// IsPrivateDotenv reports whether p is the path of a real .env file rather than of an example.
//
// Deprecated: see the package comment.
func IsPrivateDotenv(p string) bool { return needs.IsPrivateDotenv(p) }

// Kind is the former name of ServerKind.
//
// Deprecated: use ServerKind.
type Kind = ServerKind

// Script is the former name of SQLScript.
//
// Deprecated: use SQLScript.
type Script = SQLScript

// Needs is the former name of Requirements.
//
// Deprecated: use Requirements.
type Needs = Requirements
