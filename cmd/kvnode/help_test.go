package main

import (
	"regexp"
	"strings"
	"testing"
)

// TestHelpListsEveryFlag checks that the grouped help lists each flag once, and shows no value for boolean flags.
func TestHelpListsEveryFlag(t *testing.T) {
	flags := regexp.MustCompile(`(?m)^ +(--[a-z-]+ )`).FindAllStringSubmatch(newRootCommand(environment{}).Flags().FlagUsages(), -1)
	if len(flags) == 0 {
		t.Fatal("found no flags")
	}
	for _, arg := range []string{"--help", "help"} {
		_, help, _ := execute(t.Context(), nil, arg)
		for _, flag := range flags {
			if n := strings.Count(help, "\n      "+flag[1]); n != 1 {
				t.Errorf("kvnode %s lists %s%d times, want 1", arg, flag[1], n)
			}
		}
		if strings.Contains(help, "[=") {
			t.Errorf("kvnode %s shows an optional value:\n%s", arg, help)
		}
	}
}

// TestBooleanFlags checks the forms of a boolean flag, each against a variable with the opposite value.
func TestBooleanFlags(t *testing.T) {
	for suffix, want := range map[string]bool{"": true, "=1": true, `="true"`: true, "= T ": true, "=false": false, "=": false} {
		root := newRootCommand(environment{})
		if err := root.ParseFlags([]string{"--in-memory" + suffix}); err != nil {
			t.Fatal(err)
		}
		variables := map[string]string{"IN_MEMORY": "true"}
		if want {
			variables["IN_MEMORY"] = "false"
		}
		o := new(nodeOptions)
		err := settingSource{root, func(name string) string { return variables[name] }}.parseIntoFields(o.settings())
		if err != nil || o.inMemory != want {
			t.Errorf("--in-memory%s: got %t, %v; want %t", suffix, o.inMemory, err, want)
		}
	}
}
