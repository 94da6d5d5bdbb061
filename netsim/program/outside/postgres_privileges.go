//go:build !js && !wasip1

package outside

import (
	"context"
	"fmt"
	"strings"
)

// excessPrivilegesQuery lists the ways in which the current role could act outside the current database, each with its
// remedy.
//
// Grants in other databases do not matter: a connection cannot leave its database, the proxy chooses that database,
// and programs never learn the role's password. What remains is shared by the cluster or copied from template0.
// Objects with an OID below 16384 come from initdb.
const excessPrivilegesQuery = `
select format('the server logs the new role in as %I, in database %I; connect without a pooler', current_user, current_database())
	where current_user <> $1 or current_database() <> $1
union all
select format('the new role has the privileges of %I; stop granting it to new roles', rolname) from pg_roles
	where pg_has_role(oid, 'member') and (rolname not in ($1, 'pg_database_owner') or rolsuper or rolcreaterole or rolcreatedb or rolreplication)
union all
select format('in template0: REVOKE EXECUTE ON ROUTINE %s FROM PUBLIC;', p.oid::regprocedure)
	from pg_proc p join pg_language l on l.oid = p.prolang
	where (prosecdef or p.oid >= 16384 and not lanpltrusted or p.oid < 16384 and exists (
			select from pg_init_privs i where i.classoid = 'pg_proc'::regclass and i.objoid = p.oid
				and not exists (select from aclexplode(initprivs) where grantee = 0)))
		and has_function_privilege(p.oid, 'execute')
union all
select format('in template0: REVOKE ALL ON %s FROM PUBLIC;', oid::regclass) from pg_class
	where (relkind = 'f' or relkind = 'v' and oid >= 16384)
		and (has_any_column_privilege(oid, 'insert, update') or has_table_privilege(oid, 'delete, truncate'))
union all
select format('in template0: REVOKE USAGE ON FOREIGN SERVER %I FROM PUBLIC;', srvname) from pg_foreign_server
	where has_server_privilege(oid, 'usage')
union all
select format('in template0: REVOKE USAGE ON FOREIGN DATA WRAPPER %I FROM PUBLIC;', fdwname) from pg_foreign_data_wrapper
	where has_foreign_data_wrapper_privilege(oid, 'usage')
union all
select distinct format('every role may install %I; remove "trusted" from its control file', name) from pg_available_extension_versions
	where name in ('dblink', 'postgres_fdw', 'file_fdw', 'adminpack') and trusted`

// parameterPrivilegesQuery extends excessPrivilegesQuery with the privileges on server settings, which exist since
// PostgreSQL 15.
const parameterPrivilegesQuery = `
union all
select format('REVOKE ALTER SYSTEM ON PARAMETER %s FROM PUBLIC;', parname) from pg_parameter_acl
	where has_parameter_privilege(parname, 'alter system')`

// verifyIsolation returns ErrUnsafe if the role for simulated programs could change anything outside the template
// database. It must be called while that database is still empty.
func (p *postgresDriver) verifyIsolation(ctx context.Context) error {
	conn, err := p.connectAsProgramRole(ctx, p.role.User, nil)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	query := excessPrivilegesQuery
	var major int
	if _, err := fmt.Sscanf(conn.ParameterStatus("server_version"), "%d", &major); err != nil || major >= 15 {
		query += parameterPrivilegesQuery
	}
	result := conn.ExecParams(ctx, query, [][]byte{[]byte(p.role.User)}, nil, nil, nil).Read()
	if result.Err != nil {
		return fmt.Errorf("checking the privileges of the PostgreSQL role created for simulated programs: %w", result.Err)
	}
	if len(result.Rows) == 0 {
		return nil
	}
	const most = 10
	var remedies []string
	for _, row := range result.Rows[:min(most, len(result.Rows))] {
		remedies = append(remedies, string(row[0]))
	}
	if len(result.Rows) > most {
		remedies = append(remedies, fmt.Sprintf("and %d more", len(result.Rows)-most))
	}
	return fmt.Errorf("%w: every new PostgreSQL role has privileges outside its own database. If nothing needs these privileges, remove them:\n  %s",
		ErrUnsafe, strings.Join(remedies, "\n  "))
}
