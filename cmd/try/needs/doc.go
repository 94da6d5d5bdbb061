// Package needs finds the requirements for starting a Go service: servers, environment variables, files, arguments
// and database tables. It reads the source and the other files of the repository, and runs nothing but go list.
//
// The results are meant for the simulation, where every host name resolves, a port leads to its server on any host,
// and the servers accept any user, password and database but do not support TLS.
//
// The source is not type-checked, so values are tracked by the names of the variables and fields that hold them.
// Every result is a guess, which the caller verifies by starting the program.
//
// # Reading order
//
//	needs.go           Find and its result
//	source.go          parsing the program's own packages
//	tree.go            listing and decoding the other files of the repository
//	envvars.go         environment variables read by calls: os.Getenv, its wrappers, viper
//	uses.go            how the program uses a value: parsing, defaults, failing if it is empty
//	tags.go            environment variables named in struct tags
//	servers.go         required servers, their ports, and the database that the settings select
//	values.go          generating values, detecting placeholders, disabling TLS
//	dotenv.go          the formats of .env and compose files
//	settings.go        Env and Spare, and the .env files that the program loads
//	configs.go         configuration files in YAML, JSON, TOML and INI
//	genconfig.go       generating a configuration file from its struct, if there is no example
//	settings_files.go  all files that may hold secrets, whether or not the program reads them
//	image.go           the files and directories that a container image would provide
//	args.go            subcommands and flags
//	migrates.go        detecting whether the program creates its own tables
//	schema.go          selecting and ordering the SQL files that create the tables
//	sql.go             extracting the runnable statements from an SQL file
package needs
