//go:build !js && !wasip1

package wasmbuild

import (
	"context"
	"slices"
	"strings"
	"testing"
)

// TestInstalledGoRaces checks that the edits for -race apply to the installed Go. It is the first test to fail on an
// incompatible release.
func TestInstalledGoRaces(t *testing.T) {
	installed, err := findBuildEnv(context.Background(), "")
	if err != nil {
		t.Fatal(err)
	}
	installed.compiler = "some"
	files, err := installed.stdlibOverlayFiles()
	if err != nil {
		t.Fatal(err)
	}
	if err := installed.applyStdlibEdits(files, []fileEdit{compilerEdit}); err != nil {
		t.Fatal(err)
	}
	checkChanged(t, installed, files, append(slices.Clip(raceEdits), compilerEdit))
}

func TestRaceFlags(t *testing.T) {
	for _, test := range []struct {
		arguments, others string
		race              bool
	}{
		{"-o x ./race", "-o x ./race", false},
		{"-race -o x .", "-o x .", true},
		{"-v --race=true .", "-v .", true},
		{"-race -race=false .", ".", false},
	} {
		race, others := cutRaceFlag(strings.Fields(test.arguments))
		if race != test.race || !slices.Equal(others, strings.Fields(test.others)) {
			t.Errorf("%s: %t, others %q", test.arguments, race, others)
		}
	}
	g := buildEnv{compiler: "/a b/compile", goFlags: "-x '-gcflags=all=-N -l'"}
	flags, others := g.raceFlags(strings.Fields("-v -gcflags=-N -gcflags a/...=-l ."))
	want := []string{"-toolexec", "'/a b/compile'", "-gcflags=all=-race", "-gcflags=all=-N -l -race", "-gcflags=-N -race", "-gcflags=a/...=-l -race"}
	if !slices.Equal(flags, want) || !slices.Equal(others, []string{"-v", "."}) {
		t.Errorf("%q, others %q", flags, others)
	}
}
