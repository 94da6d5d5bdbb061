// Package needs finds what a Go service needs in order to start: servers, environment variables, files, arguments and
// tables. It reads the source and the files of the repository, and runs nothing but go list.
//
// The answers are for the simulated world. There, every host name resolves, a port leads to its server at any host, and
// the servers accept any user, password and database, but no TLS.
//
// The source is read without types, so a value is followed by the names of the variables and fields that hold it. Every
// answer is a guess that the caller tests by starting the program.
//
// # Reading order
//
//	needs.go      Find and its answer
//	source.go     the module's own packages of the program, parsed
//	tree.go       the other files of the repository, and their encodings
//	reads.go      the variables that calls read: os.Getenv, its wrappers, viper
//	uses.go       what the program does with a value: parses it, replaces it if it is empty, or ends
//	tags.go       the variables that struct tags name
//	servers.go    the servers that imports show, their ports, and the database that the settings choose
//	values.go     made-up values; placeholders; TLS turned off
//	dotenv.go     the formats of .env and compose files
//	settings.go   Env and Spare, and the .env files that the program loads
//	configs.go    configuration files in YAML, JSON, TOML and INI
//	unwritten.go  a configuration file that has no example, made from the struct that it fills
//	files.go      all files that may hold secrets, whether or not the program reads them
//	image.go      the files and folders that a container image would have
//	args.go       subcommands and flags
//	migrates.go   whether the program makes its own tables
//	schema.go     which SQL files make the tables, and in which order
//	sql.go        the statements of such a file that a server can run
package needs
