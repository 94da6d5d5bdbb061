//go:build !js && !wasip1

package outside

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Row is a row of a table or a query, by column name.
type Row = map[string]any

// sqlDatabase is implemented by the databases of Postgres and MySQL. Its methods use the restricted account.
type sqlDatabase interface {
	// query runs one statement in a read-only transaction. Each value is a string or nil.
	query(ctx context.Context, statement string) ([]Row, error)
	snapshot(ctx context.Context) (map[string][]Row, error)
	skipIDs(ctx context.Context, count int) error
	enumerationQueries() []string
}

// withSQLDatabase calls f with the first SQL database in w, if there is one.
func withSQLDatabase(w *netsim.World[program.Message], f func(context.Context, sqlDatabase) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	for id := range netsim.NodeID(w.Len()) {
		if g, ok := w.Node(id).(*program.Gateway); ok {
			if err := g.Connect(); err != nil {
				return err
			}
			if s, ok := g.Session().(*runSession); ok {
				if d, ok := s.database.(sqlDatabase); ok {
					s.Pass(w.Clock(id).Wall)
					return f(ctx, d)
				}
			}
		}
	}
	return nil
}

// Snapshot returns the committed rows of each table in the SQL database of a run. It returns nil if there is none.
func Snapshot(w *netsim.World[program.Message]) (tables map[string][]Row, err error) {
	err = withSQLDatabase(w, func(ctx context.Context, d sqlDatabase) error {
		tables, err = d.snapshot(ctx)
		return err
	})
	return tables, err
}

// SkipIDs advances every sequence or auto-increment counter in the SQL database of a run by count.
func SkipIDs(w *netsim.World[program.Message], count int) error {
	return withSQLDatabase(w, func(ctx context.Context, d sqlDatabase) error { return d.skipIDs(ctx, count) })
}

const persistentKeysScript = `
local keys = {}
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
	if redis.call('PTTL', key) == -1 then table.insert(keys, key) end
end
return keys`

// PersistentKeys returns the keys in the Redis servers of a run that never expire, in sorted order.
func PersistentKeys(w *netsim.World[program.Message]) (all []string, err error) {
	for id := range netsim.NodeID(w.Len()) {
		if g, ok := w.Node(id).(*program.Gateway); ok {
			if s, ok := g.Session().(*runSession); ok {
				if d, ok := s.database.(*redisDatabase); ok {
					keys, failure := d.persistentKeys()
					all, err = append(all, keys...), errors.Join(err, failure)
				}
			}
		}
	}
	slices.Sort(all)
	return all, err
}

func (d *redisDatabase) persistentKeys() (keys []string, err error) {
	reply, err := queryRedis(d.control, "EVAL", persistentKeysScript, "0", d.keyPrefix()+"*")
	for _, key := range reply.items {
		keys = append(keys, strings.TrimPrefix(key.text, d.keyPrefix()))
	}
	return keys, err
}

// CheckRule is the rule name of a CheckError whose query returned rows.
const CheckRule = "check"

// CheckError reports that a query passed to NoRows returned rows, or failed.
type CheckError struct {
	Query string
	Rows  []Row
	Err   error // nil if the query returned rows
}

// Error returns the query with its first rows or its error.
func (e *CheckError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("cannot run the check %s: %v", e.Query, e.Err)
	}
	first, _ := json.Marshal(e.Rows[:min(3, len(e.Rows))]) // strings always encode
	return fmt.Sprintf("check failed: %s\nrows returned (%d): %s", strings.Join(strings.Fields(e.Query), " "), len(e.Rows), first)
}

// Rule returns CheckRule, or program.OutsideRule if the query could not be run.
func (e *CheckError) Rule() string {
	if e.Err != nil {
		return program.OutsideRule
	}
	return CheckRule
}

// NoRows returns a check for lab.Plan.Eventually. The check returns a *CheckError if one of the queries returns a row
// from the SQL database of the run.
func NoRows(queries ...string) func(*netsim.World[program.Message]) error {
	return func(w *netsim.World[program.Message]) error {
		return withSQLDatabase(w, func(ctx context.Context, d sqlDatabase) error {
			for _, query := range queries {
				if rows, err := d.query(ctx, query); err != nil || len(rows) > 0 {
					return &CheckError{query, rows, err}
				}
			}
			return nil
		})
	}
}

func (d *postgresDatabase) query(ctx context.Context, statement string) (rows []Row, err error) {
	statement, timed := rewritePostgresSQL(statement)
	d.usesClock = d.usesClock || timed
	if err := errors.Join(d.setClock(ctx), d.control.Exec(ctx, "begin read only").Close()); err != nil {
		return nil, err
	}
	result := d.control.ExecParams(ctx, statement, nil, nil, nil, nil).Read()
	for _, values := range result.Rows {
		row := Row{}
		for i, column := range result.FieldDescriptions {
			if row[column.Name] = nil; values[i] != nil {
				row[column.Name] = string(values[i])
			}
		}
		rows = append(rows, row)
	}
	return rows, errors.Join(result.Err, d.control.Exec(ctx, "rollback").Close())
}

func (d *postgresDatabase) snapshot(ctx context.Context) (map[string][]Row, error) {
	tables := map[string][]Row{}
	queries, err := d.queryValue(ctx, "%s", `select string_agg(format('select %L, coalesce(json_agg(t.*), ''[]'') from only %1$s t', oid::regclass), ';')
		from pg_class where relkind = 'r' and relpersistence <> 't' and oid >= 16384`)
	if err != nil || queries == "" {
		return tables, err
	}
	results, err := d.control.Exec(ctx, queries).ReadAll()
	for i := 0; i < len(results) && err == nil; i++ {
		var rows []Row
		decoder := json.NewDecoder(strings.NewReader(string(results[i].Rows[0][1])))
		decoder.UseNumber()
		err = decoder.Decode(&rows)
		tables[strings.ReplaceAll(string(results[i].Rows[0][0]), `"`, "")] = rows
	}
	return tables, err
}

func (d *postgresDatabase) skipIDs(ctx context.Context, count int) error {
	_, err := d.queryValue(ctx, `select count(setval(seqrelid, nextval(seqrelid) + %d)) from pg_sequence
		where seqrelid <> 'netsim.clock'::regclass and seqmax - seqstart > 10 * %[1]d`, count-1)
	return err
}

// exec runs a statement at the simulated time, and returns its rows.
func (d *mysqlDatabase) exec(ctx context.Context, access, statement string) (all []Row, err error) {
	db, err := d.connect()
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close() }()
	db.SetMaxOpenConns(1)
	if _, err := db.ExecContext(ctx, fmt.Sprintf("set timestamp = %d, lock_wait_timeout = 5; set session transaction %s", d.session.wall/1e9, access)); err != nil {
		return nil, err
	}
	prepared, err := db.PrepareContext(ctx, d.rewriteSQL(statement)) // rejects multiple statements
	if err != nil {
		return nil, err
	}
	rows, err := prepared.QueryContext(ctx)
	if err != nil {
		return nil, err
	}
	columns, err := rows.Columns()
	for err == nil && rows.Next() {
		row, values := Row{}, make([]any, len(columns))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		err = rows.Scan(values...)
		for i, name := range columns {
			row[name], _ = values[i].(*sql.NullString).Value() // never fails
		}
		all = append(all, row)
	}
	return all, errors.Join(err, rows.Err(), rows.Close())
}

func (d *mysqlDatabase) query(ctx context.Context, statement string) ([]Row, error) {
	return d.exec(ctx, "read only", statement)
}

const mysqlTablesQuery = "select table_name name, concat('`', replace(table_name, '`', '``'), '`') quoted, auto_increment + %d next_id " +
	"from information_schema.tables where table_schema = database() and table_type = 'BASE TABLE'"

func (d *mysqlDatabase) snapshot(ctx context.Context) (map[string][]Row, error) {
	tables := map[string][]Row{}
	list, err := d.query(ctx, fmt.Sprintf(mysqlTablesQuery, 0))
	for i := 0; i < len(list) && err == nil; i++ {
		tables[fmt.Sprint(list[i]["name"])], err = d.query(ctx, fmt.Sprint("select * from ", list[i]["quoted"]))
	}
	return tables, err
}

func (d *mysqlDatabase) skipIDs(ctx context.Context, count int) error {
	list, err := d.query(ctx, fmt.Sprintf(mysqlTablesQuery+" and auto_increment is not null", count))
	for i := 0; i < len(list) && err == nil; i++ {
		_, err = d.exec(ctx, "read write", fmt.Sprint("alter table ", list[i]["quoted"], " auto_increment = ", list[i]["next_id"]))
	}
	return err
}
