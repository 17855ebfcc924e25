//go:build compat

package e2e

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

// The tests in this file check that a program which follows the last release's manual still compiles.

const (
	module   = "github.com/skshohagmiah/clusterkit"
	checkout = "../.."
)

// removed matches the packages, names and examples whose removal the changelog explains.
var removed = regexp.MustCompile(`^/(replicated|examples/cache|clusterkit/placement)\b|\.CopyAnew|\.InSyncChange\b|\.ThrottleState\.Rate$`)

func TestCompatExamplesCompile(t *testing.T) {
	t.Parallel()
	source := release.Source(t)
	files, err := filepath.Glob(filepath.Join(source, "examples", "*", "main.go"))
	must(t, "list the examples", err)
	if len(files) < 5 {
		t.Fatalf("the release has only the examples %q", files)
	}
	for _, file := range files {
		example := strings.TrimPrefix(filepath.Dir(file), source)
		if removed.MatchString(example) {
			continue
		}
		// An example with dependencies of its own is a module.
		dir := checkout
		if _, err := os.Stat(filepath.Join(checkout, example, "go.mod")); err == nil {
			dir = filepath.Join(checkout, example)
		}
		// This compiles the files with today's packages, and does not link them.
		goList(t, dir, append([]string{"-export"}, sourceFiles(t, example)...)...)
	}
}

func TestCompatNamesInTheManualExist(t *testing.T) {
	t.Parallel()
	var old []string
	release.Compile(t, func(source string, flags []string) { old = exportedNames(t, source, flags...) })
	today := exportedNames(t, checkout)
	shown := wordsOfTheManual(t)
	checked := 0
	for _, name := range old {
		if !shown[name[strings.LastIndex(name, ".")+1:]] || removed.MatchString(name) {
			continue
		}
		checked++
		if !slices.Contains(today, name) {
			t.Errorf("%s%s is gone", module, name)
		}
	}
	if checked < 500 {
		t.Errorf("only %d of %d names were found in the manual", checked, len(old))
	}
}

func wordsOfTheManual(t *testing.T) map[string]bool {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(release.Source(t), "docs", "*", "*.md"))
	must(t, "list the manual", err)
	word := regexp.MustCompile(`\w+`)
	words := map[string]bool{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		must(t, "read the manual", err)
		for _, found := range word.FindAllString(string(text), -1) {
			words[found] = true
		}
	}
	return words
}

// exportedNames returns the names in the public packages of a source tree, with the fields and methods
// of its types. An example is /kvstore/client.Client.Get.
func exportedNames(t *testing.T, dir string, flags ...string) (names []string) {
	t.Helper()
	const libraries = `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`
	public := slices.DeleteFunc(goList(t, dir, "-find", "-f", libraries, "./..."), func(path string) bool {
		return strings.Contains(path+"/", "/internal/") || strings.Contains(path, "/test/")
	})
	files := goList(t, dir, slices.Concat(flags, []string{"-export", "-f", "{{.Export}}"}, public)...)
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[slices.Index(public, path)])
	})
	for _, path := range public {
		p, err := packages.Import(path)
		must(t, "import "+path, err)
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			qualified := strings.TrimPrefix(path, module) + "." + name
			names = append(names, qualified)
			for _, member := range membersOf(p.Scope().Lookup(name)) {
				names = append(names, qualified+"."+member)
			}
		}
	}
	return names
}

// membersOf returns the exported fields and methods of a type.
func membersOf(object types.Object) (names []string) {
	if _, isType := object.(*types.TypeName); !isType {
		return nil
	}
	for _, receiver := range []types.Type{object.Type(), types.NewPointer(object.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			names = append(names, method.Obj().Name())
		}
	}
	if structure, ok := object.Type().Underlying().(*types.Struct); ok {
		for field := range structure.Fields() {
			names = append(names, field.Name())
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !token.IsExported(name) })
}

// goList runs "go list" in a directory, and returns the lines that are not empty.
func goList(t *testing.T, dir string, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(release.Environ(), "GOWORK=off")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	must(t, "go list in "+dir, err)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
}
