// Package needs finds the requirements for starting a Go service: servers, environment variables, files, arguments
// and database tables. It reads the source and the other files of the repository, and runs nothing but go list.
//
// The results are meant for the simulation. There, every host name resolves, and the port alone determines which
// server a connection reaches. The servers accept any user, password and database, but do not support TLS.
//
// Find combines two analyses. The basic one, in this package, reads the files of the module, and generates values from
// the names of the settings. The other, in package internal/try/fallback, also follows the values through the source,
// and reads deployment files and the rest of the repository. The source is not type-checked, so every result is a
// guess, which the caller verifies by starting the program.
//
// # Reading order
//
//	needs.go            Find and its result
//	parse_source.go     parsing the program's own packages
//	env_vars.go         environment variables that calls and struct tags name
//	servers.go          the database that the settings select, and the ports of the servers
//	generate_values.go  generating values for settings, detecting placeholders, disabling TLS
//	build_env.go        choosing the program's environment and arguments, and the .env files that it loads
//	config_files.go     finding and editing configuration files in YAML, JSON, TOML and INI
//	secret_files.go     all files that may hold secrets, whether or not the program reads them
//	schema_files.go     selecting the SQL files that create the tables
//	combine.go          combining the results of both analyses
package needs
