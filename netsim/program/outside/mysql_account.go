//go:build !js && !wasip1

package outside

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// createRunDatabase creates a database and a restricted account for one simulated run. If the server was not started by
// this package, it verifies the account's privileges before anything uses the account.
func (m *mysqlDriver) createRunDatabase(ctx context.Context) (*mysqlDatabase, error) {
	ctx, cancel := uncancelableContext(ctx)
	defer cancel()
	d := &mysqlDatabase{server: m, name: newRandomName()}
	anywhere, local := d.name+"@'%'", d.name+"@localhost" // an anonymous account at localhost would shadow the first
	for _, step := range []struct{ do, undo string }{
		{"create database " + d.name, "drop database if exists " + d.name},
		{"create user " + anywhere, "drop user " + anywhere},
		{"create user " + local, "drop user " + local},
		{fmt.Sprintf("grant all on %s to %s, %s", d.grantDatabasePattern(), anywhere, local), ""},
	} {
		if _, err := m.admin.ExecContext(ctx, step.do); err != nil {
			d.close(ctx)
			return nil, fmt.Errorf("the MySQL user %s cannot create a database and a user for a simulated run: %w", m.config.User, addPrivilegeHint(err))
		}
		if step.undo != "" {
			d.undo = append(d.undo, step.undo)
		}
	}
	if !m.startedLocally {
		if err := d.verifyIsolation(ctx); err != nil {
			d.close(ctx)
			return nil, err
		}
	}
	return d, nil
}

// addPrivilegeHint appends the list of privileges that the administrator account needs to an "access denied" error. It
// returns other errors unchanged.
func addPrivilegeHint(err error) error {
	const databaseDenied, userDenied, tableDenied, privilegeMissing = 1044, 1045, 1142, 1227
	var denied *mysql.MySQLError
	if !errors.As(err, &denied) || !slices.Contains([]uint16{databaseDenied, userDenied, tableDenied, privilegeMissing}, denied.Number) {
		return err
	}
	return fmt.Errorf("%w\nUse an account with these privileges:\n"+
		"  CREATE USER, PROCESS, CONNECTION ADMIN ON *.*\n  ALL ON `sequitur\\_%%`.* WITH GRANT OPTION\n  SELECT ON mysql.db", err)
}

// grantDatabasePattern returns the database pattern on which the run's account is granted its privileges. Underscores
// are escaped, because they would match any character.
func (d *mysqlDatabase) grantDatabasePattern() string {
	return "`" + strings.ReplaceAll(d.name, "_", `\_`) + "`.*"
}

// connect returns a connection pool that logs in with the restricted account of this run.
func (d *mysqlDatabase) connect() (*sql.DB, error) {
	config := d.server.config.Clone()
	config.User, config.Passwd, config.DBName = d.name, "", d.name
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// mysqlGrant matches a line of SHOW GRANTS, and captures the privileges, the object and the grantee. A line that grants
// a role has no object.
var mysqlGrant = regexp.MustCompile(`(?s)^GRANT (.+?)(?: ON (.+))? TO (\S+)`)

// grantQuoteNormalizer undoes the variations of SHOW GRANTS: MySQL doubles backslashes, and ANSI_QUOTES changes the
// quotes.
var grantQuoteNormalizer = strings.NewReplacer(`\\`, `\`, `"`, "`")

// verifyIsolation returns ErrUnsafe if the account has any privilege outside its database. No privilege counts as
// harmless: even SELECT on a view can call a function that writes with the privileges of its definer. Nor does it
// matter whether a grant covers data today, because a pattern such as test\_% also covers databases that are created
// during a run.
func (d *mysqlDatabase) verifyIsolation(ctx context.Context) error {
	db, err := d.connect()
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	var user string
	if err := db.QueryRowContext(ctx, "select current_user()").Scan(&user); err != nil {
		return fmt.Errorf("the MySQL account created for the run cannot log in (an anonymous account for this host may take precedence over it): %w", err)
	}
	if !strings.HasPrefix(user, d.name+"@") {
		return fmt.Errorf("%w: MySQL authenticates the account created for the run as the existing account %q; remove the existing account or connect from another host", ErrUnsafe, user)
	}
	grants, err := queryColumn(ctx, db, "show grants") // includes PUBLIC and mandatory roles
	if err != nil {
		return fmt.Errorf("listing the grants of the MySQL account created for the run: %w", err)
	}
	var remedies []string
	for _, grant := range grants {
		switch m := mysqlGrant.FindStringSubmatch(grant); {
		case m == nil:
			remedies = append(remedies, "undo "+grant)
		case m[1] == "USAGE" && m[2] == "*.*", grantQuoteNormalizer.Replace(m[2]) == d.grantDatabasePattern():
		case m[2] == "" && m[3] != "PUBLIC":
			remedies = append(remedies, "remove "+m[1]+" from mandatory_roles")
		case m[2] == "":
			remedies = append(remedies, fmt.Sprintf("REVOKE %s FROM PUBLIC;", m[1]))
		case strings.Count(m[1], ",") > 3:
			remedies = append(remedies, fmt.Sprintf("REVOKE ALL ON %s FROM %s;", m[2], m[3]))
		default:
			remedies = append(remedies, fmt.Sprintf("REVOKE %s ON %s FROM %s;", m[1], m[2], m[3]))
		}
	}
	// A database grant to the anonymous user applies to every account, but SHOW GRANTS omits it.
	anonymous, err := queryColumn(ctx, d.server.admin, "select db from mysql.db where user = '' order by db")
	if err != nil {
		return fmt.Errorf("%w: the grants to the anonymous user cannot be checked (%w); use an account with SELECT on mysql.db", ErrUnsafe, err)
	}
	for _, pattern := range slices.Compact(anonymous) {
		remedies = append(remedies, fmt.Sprintf("DELETE FROM mysql.db WHERE user = '' AND db = '%s'; FLUSH PRIVILEGES;",
			strings.NewReplacer(`\`, `\\`, "'", "''").Replace(pattern)))
	}
	if len(remedies) > 0 {
		return fmt.Errorf("%w: every new MySQL account inherits grants outside its own database. If nothing needs these grants, remove them:\n  %s",
			ErrUnsafe, strings.Join(remedies, "\n  "))
	}
	return nil
}

// checkNoPreparedXA returns ErrUnsafe if the server has prepared XA transactions, because MariaDB lets every account
// commit them or roll them back.
func (m *mysqlDriver) checkNoPreparedXA(ctx context.Context) error {
	var id string
	switch err := m.admin.QueryRowContext(ctx, "xa recover").Scan(new(int), new(int), new(int), &id); {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("%w: prepared transactions cannot be listed (%w); use an account with permission for XA RECOVER", ErrUnsafe, err)
	}
	return fmt.Errorf("%w: any account could commit or roll back the prepared XA transaction %q; commit it or roll it back first", ErrUnsafe, id)
}

// queryColumn returns the rows of a query with one column.
func queryColumn(ctx context.Context, db *sql.DB, query string) (values []string, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var value string
		if err := rows.Scan(&value); err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, rows.Err()
}

// close removes the database and the account. It continues after errors, so that as little as possible stays behind.
func (d *mysqlDatabase) close(ctx context.Context) {
	ctx, cancel := uncancelableContext(ctx)
	defer cancel()
	// A statement that is still running would block DROP DATABASE.
	threads, _ := queryColumn(ctx, d.server.admin, "select id from information_schema.processlist where user = '"+d.name+"'")
	for _, id := range threads {
		_, _ = d.server.admin.ExecContext(ctx, "kill "+id)
	}
	for _, statement := range slices.Backward(d.undo) {
		_, _ = d.server.admin.ExecContext(ctx, statement)
	}
}
