//go:build !js && !wasip1

package outside

import (
	"fmt"
	"testing"
)

func TestEnumerations(t *testing.T) {
	const columns = `kind varchar(9) check (kind in ('in', 'it''s')), side varchar(9), note varchar(9) check (note <> ''), n int check (n in (1, 2)),
		check (side = 'buy' or side = 'sell'))`
	for kind, schema := range map[Kind]string{
		Postgres: "create type state as enum ('new', 'done'); create table t (a state, " + columns,
		MySQL:    "create table t (a enum('new', 'done'), " + columns,
	} {
		server := started(t, kind)
		must(true, server.Load(t.Context(), schema))
		got := map[string][]string{}
		must(true, must(server.OpenSession(1)).(*runSession).VisitEnumerations(func(table, column string, values []string) {
			got[table+"."+column] = values
		}))
		if want := "map[t.a:[new done] t.kind:[in it's] t.side:[buy sell]]"; fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", kind, got, want)
		}
	}
}
