package manual

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	guide    = "ARCHITECTURE.md"
	glossary = "kvstore/GLOSSARY.md"
)

// codeLink matches a link to a Go file whose text is a name in backquotes.
var codeLink = regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^)]+\\.go)\\)")

func TestGuideLinksToNamesThatExist(t *testing.T) {
	if len(codeLink.FindAllString(prose(t, repository, guide), -1)) == 0 {
		t.Fatal("the guide has no links to code")
	}
	for _, gone := range namesThatAreGone(t, repository, guide) {
		t.Error(gone)
	}
}

func TestGlossaryLinksToNamesThatExist(t *testing.T) {
	for _, gone := range namesThatAreGone(t, repository, glossary) {
		t.Error(gone)
	}
}

// The guide's table must have the kinds of requests, in the order in which the router tries them.
func TestGuideHasTheKindsOfTheRouter(t *testing.T) {
	source, err := fs.ReadFile(repository, "kvstore/internal/route/kinds.go")
	if err != nil {
		t.Fatal(err)
	}
	_, classify, _ := strings.Cut(string(source), ") classify(")
	classify, _, _ = strings.Cut(classify, "\n}\n")
	_, section, _ := strings.Cut(prose(t, repository, guide), "\n## The kinds of requests\n")
	section, _, _ = strings.Cut(section, "\n#")

	inCode := submatches(`return (\w+)\{`, classify)
	inGuide := submatches("\\| `(\\w+)` \\|", section)
	if len(inCode) == 0 || !slices.Equal(inGuide, inCode) {
		t.Errorf("the guide has the kinds %q, and the router %q", inGuide, inCode)
	}
}

func TestOneSetLeadsThroughEightPackages(t *testing.T) {
	_, section, _ := strings.Cut(prose(t, repository, guide), "\n## One SET\n")
	section, _, _ = strings.Cut(section, "\n#")
	packages := submatches(`\]\(([\w/]+)/\w+\.go\)`, section)
	slices.Sort(packages)
	if packages = slices.Compact(packages); len(packages) != 8 {
		t.Errorf("the guide says eight packages, and links these: %q", packages)
	}
}

// Readers copy this example. An outdated one would, for example, delete a key of another type.
func TestGuideShowsTheRealSourceOfItsCommand(t *testing.T) {
	text, errGuide := fs.ReadFile(repository, guide)
	source, errSource := fs.ReadFile(repository, "kvstore/internal/command/strings.go")
	if err := errors.Join(errGuide, errSource); err != nil {
		t.Fatal(err)
	}
	const function = `(?s)(func getDel\(.*?\n})`
	shown, actual := submatches(function, string(text)), submatches(function, string(source))
	if len(actual) != 1 || !slices.Equal(shown, actual) {
		t.Errorf("the guide shows %q, and the source is %q", shown, actual)
	}
}

// submatches returns what the parentheses of a pattern match in a text.
func submatches(pattern, text string) (all []string) {
	for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, found[1])
	}
	return all
}

func TestNamesThatAreGoneAreFound(t *testing.T) {
	got := namesThatAreGone(t, fstest.MapFS{
		guide:  {Data: []byte("[`T`](a.go) [`p.T`](a.go) [`T.Do`](a.go) [`table`](a.go) [`Do`](a.go) [`T.Gone`](a.go) [`T`](b.go)")},
		"a.go": {Data: []byte("package p\ntype T[K any] int\nfunc (*T[K]) Do() {}\nvar table = 1\n// Gone")},
	}, guide)
	want := []string{"a.go does not declare Do", "a.go does not declare T.Gone", "b.go does not declare T"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// namesThatAreGone describes the links of a page whose file does not declare the name in their text.
func namesThatAreGone(t *testing.T, files fs.FS, page string) (gone []string) {
	t.Helper()
	for _, found := range codeLink.FindAllStringSubmatch(prose(t, files, page), -1) {
		name, file := found[1], path.Join(path.Dir(page), found[2])
		if !slices.Contains(namesDeclaredIn(t, files, file), name) {
			gone = append(gone, fmt.Sprintf("%s does not declare %s", file, name))
		}
	}
	return gone
}

// namesDeclaredIn returns the methods of a file as Type.Method, and its other names with and without
// their package.
func namesDeclaredIn(t *testing.T, files fs.FS, name string) (names []string) {
	t.Helper()
	source, err := fs.ReadFile(files, name)
	if err != nil {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	add := func(id *ast.Ident) { names = append(names, id.Name, file.Name.Name+"."+id.Name) }
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv == nil {
				add(node.Name)
			} else {
				names = append(names, receiverType(node)+"."+node.Name.Name)
			}
			return false
		case *ast.TypeSpec:
			add(node.Name)
		case *ast.ValueSpec:
			for _, id := range node.Names {
				add(id)
			}
		}
		return true
	})
	return names
}

func receiverType(method *ast.FuncDecl) string {
	for node := range ast.Preorder(method.Recv.List[0].Type) {
		if id, ok := node.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}
