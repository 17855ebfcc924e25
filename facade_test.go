package clusterkit_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	second "github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// Package control declares some public types. Applications must find their values here.
func TestEveryEventIsHere(t *testing.T) {
	here := exported(t, "types.go")
	for name := range exported(t, "clusterkit/control/events.go") {
		if !here[name] {
			t.Errorf("%s is missing in the root package", name)
		}
	}
}

func TestTheSecondImportPathHasEveryName(t *testing.T) {
	there := exported(t, "clusterkit/clusterkit.go")
	files, err := filepath.Glob("*.go")
	if err != nil || len(there) < 50 {
		t.Fatal(err, there)
	}
	for _, file := range files {
		for name := range exported(t, file) {
			if !there[name] && !strings.HasSuffix(file, "_test.go") && name != "Wrap" {
				t.Errorf("%s of %s is missing in clusterkit/clusterkit.go", name, file)
			}
		}
	}
}

func TestThereIsOneTypeClusterKit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var prepared *second.ClusterKit
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Prepare: clustertest.Root(func(ck *clusterkit.ClusterKit) { prepared = ck.ClusterKit }),
		})
		if got := clusterkit.Wrap(c.Node("node-1")); got != prepared {
			t.Errorf("the test cluster has the node %p, but has prepared %p", got, prepared)
		}
	})
}

func TestGoDocShowsTheMethods(t *testing.T) {
	for _, method := range []string{"ClusterKit.GetPartition", "ClusterKit.Drain", "DB.Update"} {
		out, err := exec.CommandContext(t.Context(), "go", "doc", ".", method).CombinedOutput()
		if _, name, _ := strings.Cut(method, "."); err != nil || !strings.Contains(string(out), ") "+name+"(") {
			t.Errorf("go doc . %s: %v\n%s", method, err, out)
		}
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
		if function, ok := decl.(*ast.FuncDecl); ok && function.Recv == nil {
			add(function.Name.Name)
		}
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
