// Package project reads the repository of a service under test. It knows the usual names and formats of its files,
// settings and servers. Packages needs and fallback derive the requirements of the service from them.
//
// # Reading order
//
//	requirements.go    the result of an analysis
//	source.go          searching the parsed source
//	files.go           listing and decoding the other files
//	settings.go        the words in the name of a setting, placeholders, and disabling TLS
//	servers.go         recognizing servers in imports, names and addresses
//	dotenv.go          the names and the format of .env files
//	config.go          the names and the lines of configuration files
//	schema.go          ordering SQL files, and recognizing their dialect
//	sql_statements.go  extracting the runnable statements from an SQL file
package project
