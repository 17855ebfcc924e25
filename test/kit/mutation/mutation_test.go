package mutation

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestRulesFit shows that a refactoring has not disarmed a rule. If it fails,
// adapt the edits of that rule to the new code.
func TestRulesFit(t *testing.T) {
	need.FullSpeed(t)
	check := typeChecker(t)
	names := map[string]bool{}
	for _, r := range slices.Concat(Rules, OrdinaryEvents, LibraryRules, BackupRules) {
		if names[r.Name] {
			t.Errorf("two rules are called %s", r.Name)
		}
		names[r.Name] = true
		files, err := apply("../../..", r.Edits)
		if err == nil {
			err = check(files)
		}
		if err != nil {
			t.Errorf("%s: %v", r.Name, err)
		}
	}
}

// typeChecker returns a function that reports whether edited files compile. It only
// checks the types in their packages, because a build for each rule takes too long.
// Each package is checked against the unedited packages that it imports.
func typeChecker(t *testing.T) func(edited map[string]string) error {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}")
	list.Dir = "../../.."
	for _, r := range slices.Concat(Rules, OrdinaryEvents, LibraryRules, BackupRules) {
		for _, e := range r.Edits {
			list.Args = append(list.Args, "./"+filepath.Dir(e.File))
		}
	}
	out, err := list.Output()
	if err != nil {
		t.Fatalf("%v: %v", list, err)
	}
	compiled := map[string]string{} // by import path
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[path] = file
	}
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })}

	return func(edited map[string]string) error {
		for path := range edited {
			dir := filepath.Dir(path)
			p, err := build.ImportDir(dir, 0)
			if err != nil {
				return err
			}
			var files []*ast.File
			for _, name := range p.GoFiles {
				var text any // nil means that the parser reads the file
				if t, ok := edited[filepath.Join(dir, name)]; ok {
					text = t
				}
				f, err := parser.ParseFile(fset, filepath.Join(dir, name), text, 0)
				if err != nil {
					return err
				}
				files = append(files, f)
			}
			if _, err := config.Check(dir, fset, files, nil); err != nil {
				return err
			}
		}
		return nil
	}
}
