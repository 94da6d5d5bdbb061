package compat

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var (
	makeRule     = regexp.MustCompile(`(?m)^([a-z][a-z0-9/-]*):.*\n((?:\t.*\n)*)`)
	makeVariable = regexp.MustCompile(`\$\(([A-Z_]+)\)`)
	relativePath = regexp.MustCompile(`(?:^|\s)(\./[\w/-]*\w)(?:/\.\.\.)?(?:\s|$)`)
)

// constants lists the variables of the Makefiles that users do not set.
var constants = []string{"CURDIR", "MAKEFILE_LIST", "GOLANGCI", "GORELEASER", "PORTABLE", "ENCODINGS", "DIGESTS", "CONCURRENT"}

// droppedVariables lists the variables that a target no longer uses, with the reasons.
var droppedVariables = map[string]string{
	"test-found WITH": "it selected checks of patches for other projects, which the repository no longer has",
}

// knownValues lists the variables that affect a target only with a certain value.
var knownValues = map[string]string{"test-shell WHAT": "planted"}

// TestMakeTargets checks that every target of a release's Makefile still runs commands that exist, and that each
// variable in its recipe still affects them.
func TestMakeTargets(t *testing.T) {
	targets := map[string][]string{} // with their variables
	for _, commit := range releases() {
		for _, rule := range makeRule.FindAllStringSubmatch(run(t, today, "git", "show", commit+":Makefile"), -1) {
			variables := targets[rule[1]]
			for _, use := range makeVariable.FindAllStringSubmatch(rule[2], -1) {
				if !slices.Contains(variables, use[1]) && !slices.Contains(constants, use[1]) {
					variables = append(variables, use[1])
				}
			}
			targets[rule[1]] = variables
		}
	}
	if !slices.Contains(targets["sweep"], "SEEDS") {
		t.Fatalf("the Makefiles of the releases are misread: %v", targets)
	}
	for target, variables := range targets {
		commands, err := dryRun(target)
		if err != nil || commands == "" {
			t.Errorf("make %s is gone: %s", target, commands)
			continue
		}
		for _, path := range relativePath.FindAllStringSubmatch(commands, -1) {
			if _, err := os.Stat(filepath.Join(today, path[1])); err != nil {
				t.Errorf("make %s: %v", target, err)
			}
		}
		for _, variable := range variables {
			// Rejecting the value is an effect, too.
			value := cmp.Or(knownValues[target+" "+variable], marker)
			if changed, _ := dryRun(target, variable+"="+value); changed == commands && droppedVariables[target+" "+variable] == "" {
				t.Errorf("make %s ignores %s", target, variable)
			}
		}
	}
}

// dryRun returns the commands that make would run.
func dryRun(args ...string) (string, error) {
	command := exec.Command("make", append([]string{"--dry-run", "--always-make", "--silent"}, args...)...)
	command.Dir, command.Env = today, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
	text, err := command.CombinedOutput()
	return string(text), err
}
