//go:build compat

package compat

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

func TestCompatExamplesCompile(t *testing.T) {
	forEach(t, release.All, func(t *testing.T, commit string) {
		examples := copyExamples(t, release.Source(t, commit))
		requireAtLeast(t, "packages with examples", len(examples), 4)
		for dir, files := range examples {
			// This compiles the files with today's packages, and does not link them.
			goTool(t, moduleFor(dir), append([]string{"list", "-export"}, files...)...)
		}
	})
}

// moduleFor returns the module of today that has the dependencies of an example. That is the example's
// own if it has one, as the PostgreSQL example does for its driver.
func moduleFor(example string) string {
	own := filepath.Join(checkout, example)
	if _, err := os.Stat(filepath.Join(own, "go.mod")); err == nil {
		return own
	}
	return checkout
}

// copyExamples returns copies of the example programs and of the godoc examples, by package.
// It leaves out files that import internal packages, which an application cannot do.
func copyExamples(t *testing.T, source string) map[string][]string {
	t.Helper()
	dir, examples := t.TempDir(), map[string][]string{}
	must(t, fs.WalkDir(os.DirFS(source), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || !strings.Contains(name, "example") || isInternal("/"+name) {
			return err
		}
		text := readFile(t, filepath.Join(source, name))
		if slices.ContainsFunc(find(`"(`+module+`\S*)"$`, text), isInternal) {
			return nil
		}
		// The second extension makes test files part of the package.
		file := filepath.Join(dir, name+".go")
		examples[path.Dir(name)] = append(examples[path.Dir(name)], file)
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		return os.WriteFile(file, []byte(text), 0o600)
	}))
	return examples
}
