// Package fallback guesses how to start and call a service, for the cases that the basic analyses of try do not cover.
// Flags, arguments and the scenario file always override a guess.
//
// The guesses for starting a service are riskier than the basic analysis of package needs, so try uses them only if
// the service cannot be tested without them. The source is not type-checked: values are tracked by the names of the
// variables and fields that hold them.
//
// # Reading order
//
//	startup.go              Startup, and the guesses that follow a failed start
//	source_index.go         the reachable functions, and their constants and structs
//	setting_calls.go        environment variables read by calls: os.Getenv, its wrappers, viper
//	setting_tags.go         environment variables named in struct tags
//	setting_usage.go        following a value to the code that parses it
//	setting_checks.go       the lengths, choices and defaults that conditions reveal
//	setting_names.go        the kind of value that a name suggests
//	setting_values.go       generating values, and adapting those from files to the simulation
//	setting_compose.go      the program's service in a compose file
//	setting_env.go          choosing the environment, and the .env files that the program loads
//	config_files.go         finding and editing the configuration files that the source names
//	config_generate.go      generating a configuration file from its struct, if there is no example
//	config_container.go     the files and directories that a container image would provide
//	args_commands.go        the subcommands and flags with which to start the program
//	args_deployment.go      the arguments in a Dockerfile, Makefile or compose file
//	server_choice.go        the database that the settings select
//	server_ports.go         the ports of the servers
//	schema_dirs.go          selecting the directories whose SQL files create the tables
//	schema_migrations.go    detecting whether the program creates its own tables
//	route_modules.go        finding and parsing a program's own packages without the go command
//	route_frameworks.go     the names of huma, go-restful and oapi-codegen, and the defaults of configured prefixes
//	route_paths.go          the paths of a handler that inspects the request path itself
//	route_unreached.go      functions that register routes, but that main does not reach
//	request_constraints.go  bounds and formats from a handler's checks, ozzo-validation and JSON Schema tags
//	request_unmarshaler.go  the text that a type with its own unmarshaler accepts
//	request_values.go       other places for a write's unique value, and for its read
//	login.go                the default admin account, and the accounts with which the database starts
//	login_passwords.go      the passwords in the source
package fallback
