// Package needs finds the requirements for starting a Go service: servers, environment variables, files, arguments
// and database tables. It reads the source and the other files of the repository, and runs nothing but go list.
//
// The results are meant for the simulation. There, every host name resolves, and the port alone determines which
// server a connection reaches. The servers accept any user, password and database, but do not support TLS.
//
// The source is not type-checked, and values are generated from the names of the settings.
// Every result is a guess, which the caller verifies by starting the program.
//
// # Reading order
//
//	needs.go               Find and its result
//	parse_source.go        parsing the program's own packages
//	repo_files.go          listing and decoding the other files of the repository
//	env_vars.go            environment variables that calls and struct tags name
//	servers.go             required servers, their ports, and the database that the settings select
//	generate_values.go     generating values for settings, detecting placeholders, disabling TLS
//	dotenv_compose.go      the formats of .env and compose files
//	build_env.go           choosing the program's environment and arguments, and the .env files that it loads
//	config_files.go        finding and editing configuration files in YAML, JSON, TOML and INI
//	secret_files.go        all files that may hold secrets, whether or not the program reads them
//	schema_files.go        selecting and ordering the SQL files that create the tables
//	sql_statements.go      extracting the runnable statements from an SQL file
//	deprecated.go          former names
package needs
