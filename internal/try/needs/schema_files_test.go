package needs

import "testing"

func TestReadSchema(t *testing.T) {
	writeFiles(t, files{
		"flyway/V10__c.sql": "C", "flyway/V1__a.SQL": inUTF16("A;\r\n"), "flyway/V1_1__b.sql": "B", "flyway/U1__a.sql": "X", "flyway/R__view.sql": "D",
		"prisma/20240102_f/migration.sql": "F", "prisma/20240101_e/migration.sql": "E", "prisma/20240101_e/down.sql": "X", "one.txt": "G",
		"init/1_a_data.sql": "I", "init/1_a_up.sql": "H",
	})
	scripts, err := ReadSchema("flyway", "prisma", "one.txt", "init")
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, s := range scripts {
		got += s.SQL
	}
	equal(t, "SQL", got, "A;\nB;\nC;\nD;\nE;\nF;\nG;\nH;\nI;\n")
}
