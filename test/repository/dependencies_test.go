package repository_test

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/skshohagmiah/clusterkit"
	badger = "github.com/dgraph-io/badger"
	raft   = "github.com/hashicorp/raft"
	cobra  = "github.com/spf13"
)

// goPackage has the fields of `go list -json` that the tests need.
type goPackage struct {
	ImportPath   string
	Standard     bool
	Imports      []string
	TestImports  []string
	XTestImports []string
	// Deps are all direct and indirect dependencies.
	Deps []string
}

// builds returns the packages of the modules in tools.work and all their
// dependencies, by path.
func builds(t *testing.T) map[string]goPackage {
	t.Helper()
	workspace, err := filepath.Abs("tools.work")
	if err != nil {
		t.Fatal(err)
	}
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-json=ImportPath,Standard,Imports,TestImports,XTestImports,Deps", "work")
	list.Env = append(list.Environ(), "GOWORK="+workspace)
	out, err := list.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		t.Fatalf("go list: %v\n%s", err, exit.Stderr)
	} else if err != nil {
		t.Fatalf("go list: %v", err)
	}
	packages := map[string]goPackage{}
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p goPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatalf("go list: %v", err)
		}
		packages[p.ImportPath] = p
	}
}

// below reports whether path is in one of the trees.
func below(path string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool {
		return path == tree || strings.HasPrefix(path, tree+"/")
	})
}

// imported returns the paths that are in one of the trees.
func imported(paths []string, trees ...string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !below(path, trees...) })
}

// This checks direct and indirect dependencies.
func TestDependencies(t *testing.T) {
	packages := builds(t)
	client := []string{
		module + "/kvstore/client", module + "/kvstore/api", module + "/clusterkit/topology", module + "/clusterkit/internal/placement",
		module + "/kvstore/internal/wire/binaryconn", module + "/kvstore/internal/wire/message", module + "/kvstore/internal/wire/limits",
		module + "/kvstore/internal/task", module + "/kvstore/internal/admission",
	}
	for _, tc := range []struct {
		tree string
		// not are the forbidden dependencies, and but the exceptions.
		not, but []string
	}{
		{tree: module + "/clusterkit", not: []string{badger, module + "/kvstore", module + "/cmd", module + "/loadtest"}},
		{tree: module + "/console", not: []string{badger, raft, module}, but: []string{module + "/console/webpage"}},
		{tree: module + "/engine", not: []string{badger, module + "/kvstore", module + "/replicatedreader", module + "/cmd", module + "/loadtest"}},
		{tree: module + "/replicatedreader", not: []string{badger, module + "/kvstore", module + "/cmd", module + "/loadtest"}},
		{
			tree: module + "/clusterkit/topology",
			not:  []string{raft, module},
			but:  []string{module + "/clusterkit/topology", module + "/clusterkit/internal/placement"},
		},
		{tree: module + "/examples", not: []string{module + "/cmd", module + "/loadtest"}},
		{tree: module + "/examples/durable", not: []string{badger, module + "/kvstore"}},
		{tree: module + "/examples/kv", not: []string{badger, module + "/kvstore"}},
		{tree: module + "/examples/scheduler", not: []string{badger, module + "/kvstore"}},
		{
			tree: module + "/kvstore/client",
			not:  []string{raft, badger, module + "/clusterkit", module + "/kvstore"},
			but:  client,
		},
		{
			tree: module + "/cmd/kvctl",
			not:  []string{raft, badger, module + "/clusterkit", module + "/kvstore"},
			but:  append(client, module+"/kvstore/collection", module+"/clusterkit/migration"),
		},
		{tree: module + "/kvstore/internal/command", not: []string{module + "/kvstore/internal/task"}},
		{tree: module + "/kvstore/api", not: []string{module}, but: []string{module + "/internal/kvwire"}},
		{tree: module + "/internal/kvwire", not: []string{module}},
		{tree: module + "/kvstore/internal/wire/limits", not: []string{module}},
		{tree: module + "/engine/partition", not: []string{module, "net", "log"}, but: []string{module + "/engine/partition"}},
		{tree: module + "/internal/durablefs", not: []string{module}},
		{tree: module + "/engine/wal", not: []string{module}, but: []string{module + "/internal/durablefs", module + "/engine/partition"}},
		{tree: module + "/kvstore/internal/storage/valuelog", not: []string{module}, but: []string{module + "/internal/durablefs"}},
		{tree: module + "/clusterkit/migration", not: []string{module}, but: []string{module + "/clusterkit/migration"}},
		{
			tree: module + "/engine/internal/copies",
			not:  []string{module + "/engine"},
			but:  []string{module + "/engine/partition", module + "/engine/replication"},
		},
	} {
		t.Run(strings.TrimPrefix(tc.tree, module+"/"), func(t *testing.T) {
			found := false
			for path, p := range packages {
				if !below(path, tc.tree) {
					continue
				}
				found = true
				for _, dep := range imported(p.Deps, tc.not...) {
					if !below(dep, tc.but...) {
						t.Errorf("%s depends on %s", path, dep)
					}
				}
			}
			if !found {
				t.Errorf("no package found in %s", tc.tree)
			}
		})
	}
	// If the list had only direct dependencies, the checks above would prove
	// little.
	for _, dep := range []string{badger + "/v4", raft, module + "/kvstore/internal/storage"} {
		if !slices.Contains(packages[module+"/cmd/kvnode"].Deps, dep) {
			t.Errorf("kvnode does not seem to depend on %s; is the list complete?", dep)
		}
	}
}

func TestLibraryAloneHasNoConsoleAndNoStore(t *testing.T) {
	packages := builds(t)
	for _, library := range []string{module, module + "/clusterkit", module + "/replicatedreader"} {
		if found := imported(packages[library].Deps, module+"/console", module+"/console/webpage", module+"/kvstore", badger); len(found) > 0 {
			t.Errorf("%s depends on %v", library, found)
		}
	}
}

func TestTheStoragePackagesLinkNothingThatTheLibraryDoesNot(t *testing.T) {
	packages := builds(t)
	library := append(packages[module].Deps, module)
	for _, path := range []string{module + "/clusterkit/boltstorage", module + "/clusterkit/storagetest"} {
		if len(packages[path].Deps) == 0 {
			t.Errorf("package %s not found", path)
		}
		for _, dep := range packages[path].Deps {
			if !packages[dep].Standard && !slices.Contains(library, dep) {
				t.Errorf("%s depends on %s", path, dep)
			}
		}
	}
}

func TestPlacementNeedsTheStandardLibraryOnly(t *testing.T) {
	packages := builds(t)
	placement, ok := packages[module+"/clusterkit/internal/placement"]
	if !ok {
		t.Fatal("package clusterkit/internal/placement not found")
	}
	for _, dep := range placement.Deps {
		if !packages[dep].Standard {
			t.Errorf("clusterkit/internal/placement depends on %s", dep)
		}
	}
	for _, path := range []string{"time", "math/rand", "math/rand/v2", "log", "log/slog", "os", "net"} {
		if slices.Contains(placement.Imports, path) {
			t.Errorf("clusterkit/internal/placement imports %s, but must be a pure function", path)
		}
	}
}

// This checks which packages import some libraries directly.
func TestImports(t *testing.T) {
	packages := builds(t)
	// A companion is a program too: RunCompanion is its main.
	programs := []string{module + "/cmd", module + "/loadtest", module + "/examples", module + "/clusterkit/internal/companion"}
	for _, tc := range []struct {
		name    string
		what    []string
		allowed []string
		tests   bool
	}{
		{"badger", []string{badger}, []string{module + "/kvstore/internal/storage"}, true},
		{"raft", []string{raft, "github.com/hashicorp/raft-boltdb"}, []string{module + "/clusterkit"}, true},
		{"porcupine", []string{"github.com/anishathalye/porcupine"}, []string{module + "/test/measure/model"}, true},
		{"flags and signals", []string{"flag", cobra, "os/signal"}, append(programs, module+"/internal/cli", module+"/internal/logqueue"), false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			users := 0
			for path, p := range packages {
				if !below(path, module) {
					continue
				}
				imports := slices.Clone(p.Imports)
				if tc.tests {
					imports = slices.Concat(imports, p.TestImports, p.XTestImports)
				}
				found := imported(imports, tc.what...)
				if len(found) > 0 && !below(path, tc.allowed...) {
					t.Errorf("%s imports %v", path, found)
				}
				users += len(found)
			}
			if users == 0 {
				t.Errorf("no package imports %v; is the list complete?", tc.what)
			}
		})
	}
}

// A replacement in go.mod has no effect for other modules that import this one.
func TestModuleReplacesNothing(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json").Output()
	if err != nil {
		t.Fatalf("go mod edit: %v", err)
	}
	var mod struct {
		Module  struct{ Path string }
		Replace []struct {
			Old, New struct{ Path, Version string }
		}
	}
	if err := json.Unmarshal(out, &mod); err != nil {
		t.Fatal(err)
	}
	if mod.Module.Path != module {
		t.Errorf("the module is called %s, want %s", mod.Module.Path, module)
	}
	for _, r := range mod.Replace {
		t.Errorf("go.mod replaces %s by %s", r.Old.Path, r.New.Path)
	}
}
