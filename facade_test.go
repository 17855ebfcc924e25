package clusterkit_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

// Applications that import the module's root must be able to use every error, and
// the types of events, health and scans.
func TestEveryErrorIsHere(t *testing.T) {
	here := exported(t, "types.go")
	maps.Copy(here, exported(t, "db.go"))
	for _, file := range []string{"errors.go", "events.go", "health.go", "scan.go"} {
		for name := range exported(t, "clusterkit/"+file) {
			if !here[name] {
				t.Errorf("%s of clusterkit/%s is missing in the root package", name, file)
			}
		}
	}
	if errs := exported(t, "clusterkit/errors.go"); len(errs) < 10 {
		t.Errorf("found only these errors in clusterkit/errors.go: %v", errs)
	}
}

// A companion is another process of the same program. Without RunCompanion in main, it
// would run the application a second time.
func TestCompanionNeedsMain(t *testing.T) {
	o := clusterkit.Options{NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true, Companion: true}
	if err := o.Validate(); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), "RunCompanion") {
		t.Errorf("the options are valid without RunCompanion: %v", err)
	}
}

// exported returns the exported names that a file declares.
func exported(t *testing.T, path string) map[string]bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	names := make(map[string]bool)
	add := func(name string) {
		if ast.IsExported(name) {
			names[name] = true
		}
	}
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, one := range group.Specs {
			switch one := one.(type) {
			case *ast.ValueSpec:
				for _, name := range one.Names {
					add(name.Name)
				}
			case *ast.TypeSpec:
				add(one.Name.Name)
			}
		}
	}
	return names
}
