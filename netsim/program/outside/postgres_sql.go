//go:build !js && !wasip1

package outside

import (
	"regexp"
	"strings"
)

// simulatedFunctions defines the functions that replace the server's clock and its random UUIDs. They have the names
// of the originals, so that result columns keep their names. The time is kept in a sequence, because changes to a
// sequence are visible to all transactions at once. now() saves its first result for the rest of the transaction.
const simulatedFunctions = `create schema netsim;
create sequence netsim.clock start 1767225600000000;
create function netsim.clock_timestamp() returns timestamptz stable language sql
	as $$select to_timestamp(0) + last_value * interval '1 microsecond' from netsim.clock$$;
create function netsim.now() returns timestamptz stable language sql
	as $$select to_timestamp(0) + coalesce(nullif(current_setting('netsim.now', true), ''),
		set_config('netsim.now', last_value::text, true))::bigint * interval '1 microsecond' from netsim.clock$$;
create function netsim.statement_timestamp() returns timestamptz stable language sql as 'select netsim.clock_timestamp()';
create function netsim.transaction_timestamp() returns timestamptz stable language sql as 'select netsim.now()';
create function netsim.current_timestamp(int = 6) returns timestamptz stable language sql as 'select timestamptz(netsim.now(), $1)';
create function netsim.localtimestamp(int = 6) returns timestamp stable language sql as 'select netsim.current_timestamp($1)::timestamp';
create function netsim.current_date() returns date stable language sql as 'select netsim.now()::date';
create function netsim.gen_random_uuid() returns uuid volatile language sql
	as $$select overlay(overlay(md5(random()::text) placing '4' from 13) placing '8' from 17)::uuid$$;
create function netsim.uuid_generate_v4() returns uuid volatile language sql as 'select netsim.gen_random_uuid()';
grant all on schema netsim to public; grant all on sequence netsim.clock to public`

var (
	// nondeterministicCall captures a preceding keyword, a schema, a name and an argument list.
	nondeterministicCall = regexp.MustCompile(`(?i)(\b(?:as|function|exists)\s+)?((?:\w+|"\w+")\s*\.\s*)?` +
		`("?\b(?:now|(?:transaction|statement|clock|current)_timestamp|localtimestamp|current_date|gen_random_uuid|uuid_generate_v4)\b"?)(\s*\(\s*\d?\s*\))?`)
	databaseStatement   = regexp.MustCompile(`(?i)(?:^|;)\s*((?:create|drop)[ \t\r\n]+database\b[^;]*)`)
	concurrentlyKeyword = regexp.MustCompile(`(?i)\s(concurrently)\b`) // not allowed in a multi-statement script
)

// rewritePostgresSQL redirects calls of the clock and UUID functions to simulatedFunctions, and turns CREATE DATABASE
// and DROP DATABASE into no-ops. timed reports whether sql reads the clock.
//
// Shadowing the functions in the database cannot replace this. CURRENT_TIMESTAMP and its variants are keywords, which
// Postgres evaluates without looking up a function. A search_path that puts netsim before pg_catalog is lost when a
// program or a dump sets its own, and changing pg_catalog itself needs a superuser, which Connect does not require.
func rewritePostgresSQL(sql string) (changed string, timed bool) {
	sql = replaceInCode(sql, databaseStatement, "do 'begin end'")
	var b strings.Builder
	code, done := blankLiterals(sql, true), 0
	for _, at := range nondeterministicCall.FindAllStringSubmatchIndex(code, -1) {
		part := func(i int) string { return strings.ToLower(code[max(0, at[2*i]):max(0, at[2*i+1])]) }
		schema, name, arguments := strings.Trim(part(2), "\". \t\r\n"), part(3), part(4)
		isKeyword := strings.HasPrefix(name, "current_") || name == "localtimestamp"
		isUUID := strings.Contains(name, "uuid") // an extension can be installed in any schema
		if part(1) != "" || !isKeyword && arguments == "" || schema != "" && schema != "pg_catalog" && !isUUID {
			continue // an alias, a definition, a column, or one of the program's own functions
		}
		if arguments == "" {
			arguments = "()"
		}
		b.WriteString(sql[done:at[0]] + "netsim." + name + arguments)
		done, timed = at[1], timed || !isUUID
	}
	return b.String() + sql[done:], timed
}

// replaceInCode replaces the first group of each match of find, except within literals and comments.
func replaceInCode(sql string, find *regexp.Regexp, replacement string) string {
	var b strings.Builder
	done := 0
	for _, at := range find.FindAllStringSubmatchIndex(blankLiterals(sql, false), -1) {
		b.WriteString(sql[done:at[2]] + replacement)
		done = at[3]
	}
	return b.String() + sql[done:]
}

var (
	// postgresToken matches a literal, a name or a line comment, or the start of a block comment or of a dollar quote.
	postgresToken  = regexp.MustCompile(`(?s)[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|--[^\n]*|/\*|\$(?:[\pL_][\pL\w]*)?\$|[\pL_][\pL\w$]*`)
	plainName      = regexp.MustCompile(`^"?\w+"?$`)
	commentBracket = regexp.MustCompile(`/\*|\*/`)
)

// blankLiterals returns a text of the same length as sql, in which comments are replaced by form feeds, literals by
// apostrophes, and unusual names by underscores. If keepBodies is set, the dollar-quoted bodies of functions and DO
// blocks count as code.
func blankLiterals(sql string, keepBodies bool) string {
	var b strings.Builder
	previous := ""
	for at := postgresToken.FindStringIndex(sql); at != nil; at = postgresToken.FindStringIndex(sql) {
		token, rest := sql[at[0]:at[1]], sql[at[1]:]
		b.WriteString(sql[:at[0]])
		blank := "_"
		switch {
		case token == "/*":
			blank, rest = "\f", skipBlockComment(rest)
		case token[0] == '-':
			blank = "\f"
		case token[0] == '$':
			var body string
			blank = "'"
			if body, rest, _ = strings.Cut(rest, token); keepBodies && strings.TrimSpace(sql[:at[0]]) == "" && introducesBody[strings.ToLower(previous)] {
				b.WriteString(strings.Repeat("'", len(token)) + blankLiterals(body, true))
				at[0] = at[1] + len(body)
			}
		case strings.HasSuffix(token, "'"):
			blank = "'"
		case plainName.MatchString(token):
			blank = ""
			b.WriteString(token)
		}
		b.WriteString(strings.Repeat(blank, len(sql)-len(rest)-at[0]))
		if sql = rest; blank != "\f" {
			previous = token
		}
	}
	return b.String() + sql
}

var introducesBody = wordSet("as do plpgsql")

// skipBlockComment returns the text after the end of a comment whose start precedes sql. Comments nest.
func skipBlockComment(sql string) string {
	for depth := 1; depth > 0; depth-- {
		at := commentBracket.FindStringIndex(sql)
		if at == nil {
			return ""
		}
		if sql[at[0]] == '/' {
			depth += 2
		}
		sql = sql[at[1]:]
	}
	return sql
}

var transactionControl = regexp.MustCompile(`(?i)^\s*(begin|commit|start transaction|end)\s*;`)

// splitStatements splits a Postgres script into statements, omitting those that begin or end a transaction.
func splitStatements(script string) (all []string) {
	for _, code := range strings.SplitAfter(blankLiterals(script, false), ";") {
		if !transactionControl.MatchString(code) {
			all = append(all, script[:len(code)])
		}
		script = script[len(code):]
	}
	return all
}
