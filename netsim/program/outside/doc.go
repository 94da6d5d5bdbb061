//go:build !js && !wasip1

// Package outside connects a simulated machine to a real Postgres, MySQL or Redis server.
//
//	db, err := outside.Start(ctx, outside.Postgres) // or Connect, for a running server
//	defer db.Close()
//	service.Forward = map[int]string{5432: "db1:5432"}
//	plan.Nodes = slices.Concat(lab.Nodes("s", 1, service.Boot), lab.Nodes("db", 1, db.Boot))
//
// Each run has its own database. A program reaches it with any user, password and database name, and without TLS.
//
// On a server from Connect, privileges protect the existing data: programs and schema scripts run under a new
// account, and a server on which that account could change other data is rejected with ErrUnsafe.
//
// Simulated time stands still while the server works. The simulation resumes once the protocol shows that the
// response is complete, or the server reports that the request is blocked by another connection. The server's speed
// therefore has no effect on a run. Its clock follows the simulated clock and its random numbers follow the seed,
// within the limits that each file documents.
//
// # Reading order
//
//	server.go                          Server: starting, connecting, loading a schema
//	server_process.go                  a local server process in a temporary directory
//	server_process_unix.go             running it as another user, and stopping it; server_process_other.go has stubs
//	session.go                         the connections of a run, and waiting for the server's responses
//	transaction_trace.go               recording statements and commits for failure traces
//	postgres.go, postgres_protocol.go  Postgres databases and roles; the wire protocol
//	postgres_sql.go                    the simulated clock and UUIDs; scanning and splitting SQL
//	postgres_commit.go                 delaying the commit of a statement outside a transaction
//	postgres_login.go                  opening, reusing and closing Postgres connections
//	postgres_privileges.go             verifying that the role cannot act outside its database
//	mysql.go, mysql_protocol.go        MySQL and MariaDB databases; the wire protocol
//	mysql_account.go                   creating, verifying and removing the account of a run
//	redis.go, redis_protocol.go        Redis server processes; the protocol, with its wire format in redis_resp.go
//	redis_account.go                   the ACL user of a run on a server from Connect
//	redis_key_prefix.go                adding that user's prefix to keys, and removing it from replies
//	redis_clock.go, redis_script.go    expiry and absolute times; the script cache of a run
//	statements.go                      reporting each statement with its parameters and its result
//	postgres_values.go                 decoding those values; mysql_values.go does it for MySQL
//	inspect.go                         reading the tables of a run, and checking invariants
//	enumerations.go                    the values that enum types and CHECK constraints allow
//
// The package has a build constraint because package program has one.
package outside
