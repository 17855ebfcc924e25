package repository_test

import (
	"cmp"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	store = "kvstore/internal/"
	redis = store + "redis"
)

// layer is a folder, and the folders of this module that its code may import. Every layer may also
// import the helpers in internal. Tests may import anything.
type layer struct {
	folder    string
	mayImport []string
}

// sharedByLayers are the packages of the library that the DB, the engine and the store build on.
var sharedByLayers = []string{"clusterkit/topology", "clusterkit/peer", "clusterkit/degraded", "clusterkit/migration"}

// storeOrder has the folders of the store. Each may import those after it.
var storeOrder = []string{
	"redis", "server", "feature", "core", "access", "route", "replica", "execute", "txn", "command",
	"storage", "clients", "admission", "task",
}

// layers returns the direction of all imports. The longest folder that has a package decides.
func layers() []layer {
	library := slices.Concat(sharedByLayers, []string{".", "clusterkit/control"})
	all := []layer{
		{"internal", nil},
		{"clusterkit", []string{"clusterkit", "db"}},
		{"clusterkit/topology", []string{"clusterkit/internal/placement"}},
		{"clusterkit/peer", []string{"clusterkit/topology"}},
		{"clusterkit/degraded", []string{"clusterkit/topology"}},
		{"clusterkit/migration", nil},
		{"clusterkit/state", []string{"clusterkit/topology", "clusterkit/internal/placement"}},
		{"clusterkit/boltstorage", []string{"."}},
		{"clusterkit/storagetest", []string{"."}},
		{"clusterkit/clustertest", []string{".", "clusterkit", "test/kit"}},
		{"db", append([]string{"db", "clusterkit/state"}, sharedByLayers...)},
		{"engine", append([]string{"engine"}, library...)},
		{"console", []string{"console"}},
		{"replicatedreader", []string{"engine", ".", "clusterkit"}},

		{"kvstore/api", nil},
		{"kvstore/collection", nil},
		{store + "wire", []string{store + "wire", store + "admission", store + "clients", store + "task", "kvstore/api", "kvstore/collection", "engine/partition"}},
		{store + "storage", []string{store + "storage", store + "wire/effect", "engine/partition", "engine/wal"}},
		{store + "test", []string{".", "clusterkit", "engine", "kvstore", "test/kit", "test/measure/model"}},

		{"test", []string{"test", ".", "clusterkit", "kvstore"}},
		{"test/measure/model", nil},
	}
	for i, name := range storeOrder {
		allowed := slices.Concat(library, []string{"engine", "kvstore/api", "kvstore/collection", store + "wire"})
		for _, lower := range storeOrder[i:] {
			allowed = append(allowed, store+lower)
		}
		all = append(all, layer{store + name, allowed})
	}
	return all
}

// layerOf returns the layer of a package, or false if it is in none.
func layerOf(path string) (found layer, ok bool) {
	for _, l := range layers() {
		if below(path, l.folder) && len(l.folder) > len(found.folder) {
			found = l
		}
	}
	return found, found.folder != ""
}

// ownPackages returns the packages of this module by their folders.
func ownPackages(t *testing.T) map[string]goPackage {
	t.Helper()
	own := map[string]goPackage{}
	for path, p := range builds(t) {
		if folder, ok := strings.CutPrefix(path, module+"/"); ok {
			own[folder] = p
		}
	}
	return own
}

func TestLayers(t *testing.T) {
	used := map[string]bool{}
	for folder, p := range ownPackages(t) {
		l, ok := layerOf(folder)
		if !ok && below(folder, "kvstore/internal") {
			t.Errorf("%s is in no layer: move it into one of the folders that ARCHITECTURE.md lists", folder)
		}
		used[l.folder] = true
		if !ok || folder == "clusterkit" { // the second import path of the root package
			continue
		}
		for _, path := range imported(p.Imports, module) {
			other := cmp.Or(strings.TrimPrefix(path[len(module):], "/"), ".")
			if !below(other, "internal") && !below(other, l.mayImport...) {
				t.Errorf("%s imports %s, but may only import internal and %v", folder, other, l.mayImport)
			}
		}
	}
	for _, l := range layers() {
		if !used[l.folder] {
			t.Errorf("there is no package in %s", l.folder)
		}
	}
}

// A reader of the plain store can skip the Redis folder. One file connects the two.
func TestThePlainStoreDoesNotImportRedis(t *testing.T) {
	for folder, p := range ownPackages(t) {
		if folder == "kvstore" || below(folder, redis, store+"test") {
			continue
		}
		if found := imported(p.Imports, module+"/"+redis); len(found) > 0 {
			t.Errorf("%s imports %v", folder, found)
		}
	}

	files, err := filepath.Glob("kvstore/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var importers []string
	for _, file := range files {
		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range syntax.Imports {
			if strings.Contains(spec.Path.Value, redis) && !strings.HasSuffix(file, "_test.go") {
				importers = append(importers, file)
			}
		}
	}
	if importers = slices.Compact(importers); !slices.Equal(importers, []string{"kvstore/redis.go"}) {
		t.Errorf("%v import the Redis folder, want only kvstore/redis.go", importers)
	}
}

func TestPackagesAreFewAndHaveTheirOwnNames(t *testing.T) {
	const maxPackages = 200
	packages := ownPackages(t)
	if count := len(packages) + 1; count > maxPackages { // with the root package
		t.Errorf("there are %d packages, want at most %d: merge those that are one subject", count, maxPackages)
	}
	named := map[string]string{}
	for folder := range packages {
		if other, ok := named[path.Base(folder)]; ok {
			t.Errorf("%s and %s have the same name", folder, other)
		}
		named[path.Base(folder)] = folder
	}
}

func TestProgramsContainNoTestTools(t *testing.T) {
	packages := builds(t)
	for _, product := range []string{"", "/cmd/kvnode", "/cmd/kvctl", "/kvstore/objects", "/replicatedreader", "/console"} {
		tools := imported(packages[module+product].Deps, module+"/test", module+"/"+store+"test", module+"/clusterkit/internal/test")
		if len(tools) > 0 {
			t.Errorf("%s depends on %v", module+product, tools)
		}
	}
}
