package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// marks is a set of the ways in which a test depends on -short.
type marks int

const (
	long marks = 1 << iota
	heavy
	shortened
)

const shortPackage = "github.com/skshohagmiah/clusterkit/internal/testkit/short"

// markers are the functions that mark the code that uses them.
var markers = map[string]marks{
	shortPackage + ".Skip":         long,
	shortPackage + ".Heavy":        heavy,
	"testing.Short":                shortened,
	"pgregory.net/rapid.Check":     shortened, // with -short, rapid draws a fifth of the cases
	"pgregory.net/rapid.MakeCheck": shortened,
}

// directive begins a line of a doc comment that adds a test to a suite.
const directive = "//suite:"

// readPackage returns the tests in a directory, each with its suites.
func readPackage(dir string) ([]test, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	graph := newGraph()
	files := map[string]*ast.File{}
	for _, path := range paths {
		if !strings.HasSuffix(path, "_test.go") {
			if err := refuseMarks(path); err != nil {
				return nil, err
			}
			continue
		}
		if files[path], err = parse(path); err != nil {
			return nil, err
		}
		graph.addFile(files[path])
	}

	var tests []test
	for _, path := range paths {
		if files[path] == nil {
			continue
		}
		builds, err := buildsOf(path)
		if err != nil {
			return nil, err
		}
		tests = append(tests, testsOf(files[path], builds, graph)...)
	}
	return tests, nil
}

func parse(path string) (*ast.File, error) {
	return parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
}

// refuseMarks fails if a file that is no test file has a mark. Such a mark could skip a test of
// another package, and no suite would run that test.
func refuseMarks(path string) error {
	text, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(text, []byte(`"testing"`)) && !bytes.Contains(text, []byte(shortPackage)) {
		return err
	}
	file, err := parse(path)
	if err != nil || file.Name.Name == "short" {
		return err
	}
	g := newGraph()
	g.addFile(file)
	if len(g.marks) > 0 {
		return fmt.Errorf("%s depends on -short: move that call into the tests, or their suite is unknown", path)
	}
	return nil
}

func testsOf(file *ast.File, builds builds, g *graph) []test {
	var tests []test
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv != nil || !isTest(f.Name.Name) {
			continue
		}
		t := test{name: f.Name.Name}
		t.suites = suitesOf(builds, g.marksOf(t.name, "TestMain", "init"))
		if builds.plain {
			t.suites = append(t.suites, directives(f.Doc)...)
		}
		tests = append(tests, t)
	}
	return tests
}

func isTest(name string) bool {
	return strings.HasPrefix(name, "Test") && name != "TestMain" || strings.HasPrefix(name, "Fuzz")
}

// directives returns the suites that a doc comment names.
func directives(doc *ast.CommentGroup) []string {
	if doc == nil {
		return nil
	}
	var suites []string
	for _, line := range doc.List {
		if suite, ok := strings.CutPrefix(line.Text, directive); ok {
			suites = append(suites, suite)
		}
	}
	return suites
}

// graph records which functions, methods and variables of a package use which others. It knows
// only their names. So it may find a mark that a test never reaches, but it misses none.
type graph struct {
	uses  map[string][]string
	marks map[string]marks // only the marks in the declaration itself
}

func newGraph() *graph {
	return &graph{uses: map[string][]string{}, marks: map[string]marks{}}
}

func (g *graph) addFile(file *ast.File) {
	imports := map[string]string{} // paths by name
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = imported
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			g.add(node.Name.Name, node, imports)
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				g.add(name.Name, node, imports)
			}
			return false
		}
		return true
	})
}

func (g *graph) add(name string, declaration ast.Node, imports map[string]string) {
	for node := range ast.Preorder(declaration) {
		switch node := node.(type) {
		case *ast.Ident:
			g.uses[name] = append(g.uses[name], node.Name)
		case *ast.SelectorExpr:
			from, ok := node.X.(*ast.Ident)
			if !ok {
				continue
			}
			if m := markers[imports[from.Name]+"."+node.Sel.Name]; m != 0 {
				g.marks[name] |= m
			}
		}
	}
	slices.Sort(g.uses[name])
	g.uses[name] = slices.Compact(g.uses[name])
}

// marksOf returns the marks of the named declarations, and of all that they use.
func (g *graph) marksOf(names ...string) marks {
	if len(g.marks) == 0 {
		return 0
	}
	var found marks
	seen := map[string]bool{}
	for len(names) > 0 {
		name := names[0]
		names = names[1:]
		if !seen[name] {
			seen[name] = true
			found |= g.marks[name]
			names = append(names, g.uses[name]...)
		}
	}
	return found
}
