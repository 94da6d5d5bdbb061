//go:build !js && !wasip1

package outside

import (
	"context"
	"fmt"
	"regexp"
	"strings"
)

// These queries return the columns owner, field and definition. The field is empty if only the definition names it.
const (
	postgresEnumerations = `select relname as owner, attname as field, 'enum(' || string_agg(quote_literal(enumlabel), ',' order by enumsortorder) as definition
		from pg_class c join pg_attribute on attrelid = c.oid join pg_enum on enumtypid = atttypid where relkind in ('r', 'p') group by 1, 2
		union all select relname, attname, pg_get_constraintdef(k.oid)
		from pg_constraint k join pg_class c on c.oid = conrelid join pg_attribute on attrelid = conrelid and array[attnum] = conkey
		where contype = 'c' order by 1, 2, 3`
	mysqlEnumerations = `select table_name as owner, column_name as field, column_type as definition
		from information_schema.columns where table_schema = database() and data_type = 'enum' order by 1, 2`
	mysqlChecks = `select t.table_name as owner, '' as field, c.check_clause as definition
		from information_schema.check_constraints c join information_schema.table_constraints t on t.constraint_name = c.constraint_name
		where c.constraint_schema = database() and t.table_schema = database() and t.constraint_type = 'CHECK' order by 1, 3`
)

func (*postgresDatabase) enumerationQueries() []string { return []string{postgresEnumerations} }

func (*mysqlDatabase) enumerationQueries() []string { return []string{mysqlEnumerations, mysqlChecks} }

var (
	listsValues   = regexp.MustCompile("(?i)^enum\\(|= ANY \\(|` in \\(|= \\S*'.* or ")
	stringLiteral = regexp.MustCompile(`'((?:[^'\\]|''|\\.)*)'`)
	backquoted    = regexp.MustCompile("`([^`]+)`")
)

// VisitEnumerations calls visit for each column that an enum type or a CHECK constraint limits to a list of strings.
// Package stepper calls it through an interface.
func (s *runSession) VisitEnumerations(visit func(table, column string, values []string)) error {
	d, ok := s.database.(sqlDatabase)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	for _, query := range d.enumerationQueries() {
		rows, err := d.query(ctx, query)
		if err != nil {
			return err
		}
		for _, row := range rows {
			if column, values := parseEnumeration(fmt.Sprint(row["field"]), fmt.Sprint(row["definition"])); values != nil {
				visit(fmt.Sprint(row["owner"]), column, values)
			}
		}
	}
	return nil
}

func parseEnumeration(field, definition string) (column string, values []string) {
	if strings.Contains(definition, `_utf8mb4\'`) { // MySQL 8 escapes the quotes of a check
		definition = strings.ReplaceAll(definition, `\'`, "'")
	}
	if m := backquoted.FindStringSubmatch(definition); m != nil && field == "" {
		field = m[1]
	}
	if listsValues.MatchString(definition) {
		for _, m := range stringLiteral.FindAllStringSubmatch(definition, -1) {
			values = append(values, strings.NewReplacer("''", "'", `\'`, "'").Replace(m[1]))
		}
	}
	return field, values
}
