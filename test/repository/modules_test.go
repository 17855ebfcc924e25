package repository_test

import (
	"encoding/json"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// workspaceFile lists the modules that share the compiled packages of the main module.
const workspaceFile = "tools.work"

// builtByTests are the modules with only a program, and the test file that builds each.
var builtByTests = map[string]string{
	"packaging/kubernetes/validate":     "test/kubernetes/kubernetes_test.go",
	"test/backlogs/testdata/goprograms": "test/backlogs/program_test.go",
}

func TestTheMakefileTestsEveryModule(t *testing.T) {
	covered := []string{"."}
	for _, module := range wordsIn(t, "Makefile", `(?m)^[A-Z]+_MODULES = (.*)$`) {
		covered = append(covered, path.Clean(module))
	}
	for module, test := range builtByTests {
		if strings.Contains(read(t, test), path.Base(module)+`"`) {
			covered = append(covered, module)
		}
	}
	for _, file := range filesNamed(t, "go.mod") {
		if !slices.Contains(covered, path.Dir(file)) {
			t.Errorf("CI does not test the module %s: add it to TOOL_MODULES or OTHER_MODULES in the Makefile", path.Dir(file))
		}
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

// A workspace uses the highest version that one of its modules requires. With a difference, their tests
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
	for _, module := range wordsIn(t, "Makefile", `(?m)^TOOL_MODULES = (.*)$`) {
		for _, r := range requirementsOf(t, module) {
			if want, shared := versions[r.Path]; shared && r.Version != want {
				t.Errorf("%s requires %s %s, and the main module %s", module, r.Path, r.Version, want)
			}
		}
	}
}

type requirement struct {
	Path, Version string
	Indirect      bool
}

func requirementsOf(t *testing.T, module string) []requirement {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json", path.Join(module, "go.mod")).Output()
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
