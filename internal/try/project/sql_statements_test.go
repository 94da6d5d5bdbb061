package project

import "testing"

func TestStatements(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"goose":       {"-- +goose Up\n-- +goose StatementBegin\nA;\n-- +goose StatementEnd\n-- +goose Down\nB;", "A;\n"},
		"dbmate":      {"-- migrate:down\nB;\n-- migrate:up transaction:false\nA", "A;\n"},
		"sql-migrate": {"-- +migrate Up\nA;\n-- +migrate Down\nB;", "A;\n"},
		"tern":        {"A;\n---- create above / drop below ----\nB;", "A;\n"},
		"quotes":      {`A 'x;--\'; B $f$ ; GRANT $$ $f$; /* ; */ C "a;b", E'\';';`, "A 'x;--\\';\nB $f$ ; GRANT $$ $f$;\nC \"a;b\", E'\\';';\n"},
		"psql": {
			"CREATE DATABASE d;\n\\c d\nSELECT 'x' \\gexec\nA;\nALTER TABLE a OWNER TO me;\nGRANT ALL ON a TO me;\nCREATE USER me;\nCREATE TABLE user_roles ();",
			"A;\nCREATE TABLE user_roles ();\n",
		},
		"copy": {"COPY a (b, c) FROM stdin;\n1\tit's\n2\t\\N\n\\.\nCOPY d FROM stdin;\n\\.\nA;", "INSERT INTO a (b, c) VALUES\n('1', 'it''s'),\n('2', NULL);\nA;\n"},
		"mysql": {
			"USE shop;\n# it's\nCREATE TABLE shop.a (b text COMMENT 'x\\';');\nDELIMITER $$\nCREATE TRIGGER t BEGIN A; B; END$$\nDELIMITER ;\nC;",
			"CREATE TABLE a (b text COMMENT 'x\\';');\nCREATE TRIGGER t BEGIN A; B; END;\nC;\n",
		},
		"unclosed": {"A 'x", "A 'x;\n"},
	} {
		if got := stripCommentsAndAdminStatements(stripDownMigration(c.text)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
