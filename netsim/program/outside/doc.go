//go:build !js && !wasip1

// Package outside puts a real Postgres, MySQL or Redis behind a simulated machine.
//
//	db, err := outside.Start(ctx, outside.Postgres) // or Connect, to one that runs
//	defer db.Close()
//	service.Forward = map[int]string{5432: "db1:5432"}
//	plan.Nodes = slices.Concat(lab.Nodes("s", 1, service.Boot), lab.Nodes("db", 1, db.Boot))
//
// Each run has a database of its own. A program gets it with any user, password and database name, and without TLS.
//
// On a server from Connect, privileges protect the existing data: programs and schema scripts run under a new account,
// and a server on which that account could change other data is refused with ErrUnsafe.
//
// The world stands still while the server works. The protocol says when an answer is complete, and the server says
// when a request waits for another connection; then the world goes on. So the server's speed changes no run. Its
// clock follows the simulated one, and its random numbers the seed, as far as each file says.
//
// # Reading order
//
//	server.go                      Server: start, connect, schema
//	process.go                     a server of this computer, in a temporary folder; process_unix.go and
//	                               process_other.go give it a user, and end it
//	session.go                     the links of a run, and when the server has said all
//	steps.go                       what a statement did, for stories
//	postgres.go, postgres_link.go  databases and roles; the protocol. postgres_login.go begins and ends a connection
//	postgres_role.go               verifies that the role cannot act outside its database
//	mysql.go, mysql_link.go        databases and the protocol of MySQL and MariaDB
//	mysql_account.go               creates, verifies and removes the account of a run
//	redis.go, redis_link.go        server processes and the protocol of Redis; resp.go has the wire format
//	redis_account.go               the ACL user of a run on a server from Connect; redis_prefix.go prefixes its keys
//	redis_clock.go                 expiry and absolute times; redis_script.go has the script cache of a run
//	sql.go                         changes of a statement outside of its literals
//
// It has a build constraint because package program has one.
package outside
