package repository_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// goGetCommand matches a "go get" in a code block or a code span.
	goGetCommand = regexp.MustCompile("go get [^`\n]+")
	// ownImportPath matches the import path of a package in this module.
	ownImportPath = regexp.MustCompile(`github\.com/skshohagmiah/clusterkit[\w/]*`)
)

// In an empty module, "go get" records checksums only for the dependencies of the packages that
// it names. A package that needs any other module fails with "missing go.sum entry". The test
// compares dependencies instead of running the command, which would need a module proxy.
func TestTheTutorialFetchesEveryModuleThatItBuilds(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("docs/start/tutorial.md")
	must(t, err)
	command := goGetCommand.FindString(string(page))
	fetched := modulesNeededBy(t, command)
	for _, module := range modulesNeededBy(t, string(page)) {
		if !slices.Contains(fetched, module) {
			t.Errorf("go.sum lacks %s after %q", module, command)
		}
	}
}

// modulesNeededBy returns the modules required to build the ClusterKit packages that text names.
func modulesNeededBy(t *testing.T, text string) []string {
	t.Helper()
	packages := ownImportPath.FindAllString(text, -1)
	if len(packages) == 0 {
		t.Fatalf("%q names no package of this module", text)
	}
	args := append([]string{"list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}"}, packages...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	must(t, err)
	modules := strings.Fields(string(out))
	slices.Sort(modules)
	return slices.Compact(modules)
}
