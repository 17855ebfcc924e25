package main

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// builtByTests are the modules with only a program, and the test file that builds each.
var builtByTests = map[string]string{
	"packaging/kubernetes/validate":     "test/kubernetes/kubernetes_test.go",
	"test/backlogs/testdata/goprograms": "test/backlogs/program_test.go",
}

func TestCICoversEveryModule(t *testing.T) {
	if !slices.Contains(targetsOfCI(t), "test-modules") {
		t.Error(".ci/run has no stage for make test-modules")
	}
	covered := strings.Fields(lineAfter(t, "Makefile", "MODULES = "))
	for _, module := range workspaceModules(t) {
		covered = append(covered, path.Clean(module))
	}
	for module, test := range builtByTests {
		if strings.Contains(read(t, test), path.Base(module)+`"`) && !hasTestFiles(path.Join(repository, module)) {
			covered = append(covered, module)
		}
	}
	err := fs.WalkDir(os.DirFS(repository), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (file == ".git" || file == "bin") {
			return fs.SkipDir
		}
		if path.Base(file) == "go.mod" && !slices.Contains(covered, path.Dir(file)) {
			t.Errorf("CI does not test the module %s: add it to %s, or to MODULES in the Makefile", path.Dir(file), workspaceFile)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheMainModuleRequiresNoTestTools(t *testing.T) {
	tools := []string{"github.com/chromedp/chromedp", "github.com/chromedp/cdproto", "golang.org/x/exp", "golang.org/x/tools"}
	for _, r := range requirementsOf(t, ".") {
		if slices.Contains(tools, r.Path) && !r.Indirect {
			t.Errorf("go.mod requires %s: move the tests that import it to another module of %s", r.Path, workspaceFile)
		}
	}
}

// A workspace uses the highest version that one of its modules requires. With a difference, the suites
// would not test what go.mod builds.
func TestTheWorkspaceUsesTheVersionsOfTheMainModule(t *testing.T) {
	for _, directive := range []string{"go ", "toolchain "} {
		if got, want := lineAfter(t, workspaceFile, directive), lineAfter(t, "go.mod", directive); got != want {
			t.Errorf("%s has %q, and go.mod has %q", workspaceFile, directive+got, directive+want)
		}
	}
	versions := map[string]string{}
	for _, r := range requirementsOf(t, ".") {
		versions[r.Path] = r.Version
	}
	for _, module := range workspaceModules(t) {
		for _, r := range requirementsOf(t, module) {
			if want, shared := versions[r.Path]; shared && r.Version != want {
				t.Errorf("%s requires %s %s, and the main module %s", module, r.Path, r.Version, want)
			}
		}
	}
}

func workspaceModules(t *testing.T) []string {
	t.Helper()
	modules, err := modulesOfWorkspace(repository)
	if err != nil {
		t.Fatal(err)
	}
	return modules
}

type requirement struct {
	Path, Version string
	Indirect      bool
}

func requirementsOf(t *testing.T, module string) []requirement {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json", path.Join(repository, module, "go.mod")).Output()
	if err != nil {
		t.Fatalf("read the go.mod in %s: %v", module, err)
	}
	var mod struct{ Require []requirement }
	if err := json.Unmarshal(out, &mod); err != nil || len(mod.Require) == 0 {
		t.Fatalf("found no requirements in %s: %v", module, err)
	}
	return mod.Require
}

// lineAfter returns the rest of the first line of a file that begins with a prefix.
func lineAfter(t *testing.T, file, prefix string) string {
	t.Helper()
	for line := range strings.Lines(read(t, file)) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	t.Fatalf("%s has no line that begins with %q", file, prefix)
	return ""
}
