package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	publicPackages = []string{
		".", "clusterkit/topology", "clusterkit/clustertest", "console",
		"clusterkit/boltstorage", "clusterkit/storagetest",
		"kvstore", "kvstore/api", "kvstore/client", "kvstore/objects", "kvstore/kvtest",
		"replicatedreader",
	}

	// goName matches a code span that begins with an exported name, such as
	// `ErrNotReady`, `Options.Token` or `ck.Ready(ctx)`.
	goName = regexp.MustCompile("^`(?:([a-z]+)\\.)?([A-Z][a-z]\\w*(?:\\.[A-Z]\\w*)*)(?:[`(]|: [a-z\\d])")
	// testName matches the name of a test, or its beginning.
	testName = regexp.MustCompile(`\bTest[A-Z]\w+`)
	// codePath matches a directory or file of the repository in a code span or a command.
	codePath = regexp.MustCompile("(?:`|\\./)((?:cmd|docker|examples|internal|kvstore|loadtest|packaging|replicatedreader|test)/[\\w/-]*\\w(?:\\.(?:go|yaml|json))?)[` ]")

	// removedNames matches the section of the upgrade page about names that are gone.
	removedNames = regexp.MustCompile(`(?s)### Removed names and settings\n.*?\n#`)

	// pagesOfOtherNames name what is gone, foreign or internal.
	pagesOfOtherNames = []string{oldReleasesPage, glossary, "docs/store/redis-programs.md", "CONTRIBUTING.md", "loadtest/README.md", "test/README.md"}
	// Names of other projects, of HTTP, and of the manual's own examples.
	foreignPackages = []string{"context", "t", "errors", "json", "os", "signal", "time"}
	foreignNames    = []string{
		"Allow", "Authorization", "ClusterStateReloadInterval", "EnvironmentFile", "ErrFunds", "ForEachShard", "Host", "Is", "LimitCORE",
		"MarshalText", "MaxRedirects", "ReadOnly", "RequestURI", "RouteByLatency", "RouteRandomly", "StripPrefix",
	}
)

func TestGoNamesOfTheManualExist(t *testing.T) {
	declared := publicNames(t)
	for _, page := range manual(t) {
		if slices.Contains(pagesOfOtherNames, page) {
			continue
		}
		text := removedNames.ReplaceAllString(prose(t, repository, page), "")
		for _, span := range codeSpan.FindAllString(text, -1) {
			found := goName.FindStringSubmatch(span)
			if found == nil || slices.Contains(foreignPackages, found[1]) || testName.MatchString(span) {
				continue
			}
			for name := range strings.SplitSeq(found[2], ".") {
				if !declared[name] && !slices.Contains(foreignNames, name) {
					t.Errorf("%s: %s: no public package declares %s", page, span, name)
				}
			}
		}
	}
}

func TestTestsAndPathsOfTheManualExist(t *testing.T) {
	var tests strings.Builder
	for _, file := range filesBelow(t, repository, ".") {
		if strings.HasSuffix(file, "_test.go") {
			tests.WriteString(read(t, repository, file))
		}
	}
	for _, page := range manual(t) {
		// The tutorial and other examples declare their tests on the page.
		declared := tests.String() + read(t, repository, page)
		for _, name := range testName.FindAllString(read(t, repository, page), -1) {
			if !strings.Contains(declared, "func "+name) {
				t.Errorf("%s: the test %s does not exist", page, name)
			}
		}
		for _, found := range codePath.FindAllStringSubmatch(read(t, repository, page), -1) {
			if _, err := fs.Stat(repository, found[1]); err != nil {
				t.Errorf("%s: %s does not exist", page, found[1])
			}
		}
	}
}

// publicFiles returns patterns for the files of the public packages, and of the types behind their aliases.
func publicFiles() (patterns []string) {
	for _, dir := range publicPackages {
		patterns = append(patterns, path.Join(dir, "*.go"))
	}
	return append(patterns, "clusterkit/control/fork.go")
}

// publicNames returns the functions, methods, types, fields, constants and variables
// of the public packages.
func publicNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	collect := func(node ast.Node) bool {
		var declared []*ast.Ident
		switch node := node.(type) {
		case *ast.FuncDecl:
			declared = append(declared, node.Name)
		case *ast.TypeSpec:
			declared = append(declared, node.Name)
		case *ast.ValueSpec:
			declared = node.Names
		case *ast.Field:
			declared = node.Names
		case *ast.BlockStmt:
			return false
		}
		for _, name := range declared {
			names[name.Name] = true
		}
		return true
	}
	for _, pattern := range publicFiles() {
		files, err := fs.Glob(repository, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			syntax, err := parser.ParseFile(token.NewFileSet(), file, read(t, repository, file), parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(syntax, collect)
		}
	}
	return names
}
