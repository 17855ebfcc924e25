package repository_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

const (
	store   = "kvstore/internal/"
	library = "clusterkit/internal/"
)

// layer is a folder, and the folders of this module that its code may import. Every layer may also
// import internal/base. Tests may import anything.
type layer struct {
	folder    string
	mayImport []string
}

// The folders that all layers of the store above the disk may use.
var belowStore = []string{"kvstore/api", "clusterkit", "kvstore/collection", "engine", "clusterkit/degraded", "clusterkit/migration", "clusterkit/peer"}

// The folders that all layers of the library may use.
var belowLibrary = []string{
	"clusterkit/topology", library + "fault", library + "jsonlimit", library + "placement", library + "wait",
	"clusterkit/degraded", "clusterkit/migration", "clusterkit/peer",
}

// toolFolders are those that the load tester and the system tests may use for their shared code.
var toolFolders = []string{
	"internal/measure", "internal/faults", "test/localcluster", "internal/cli", "clusterkit", "kvstore/api", "kvstore/client",
}

// core has the packages of the core. Each may import those after it.
var core = []string{"access", "batch", "route", "replica", "clean", "expiry", "primary", "txn", "execute", "command"}

// layers returns the direction of all imports. The longest folder that has a package decides.
func layers() []layer {
	inStore := func(folders ...string) []string {
		for i := range folders {
			folders[i] = store + folders[i]
		}
		return slices.Concat(folders, belowStore)
	}
	inLibrary := func(folders ...string) []string {
		for i := range folders {
			folders[i] = library + folders[i]
		}
		return slices.Concat(folders, belowLibrary)
	}
	all := []layer{
		{"internal/base", nil},
		{"kvstore/collection", nil},
		{"clusterkit/degraded", []string{"clusterkit/topology"}},
		{"clusterkit/migration", nil},
		{"clusterkit/peer", []string{"clusterkit/peer", "clusterkit/topology"}},
		{"clusterkit", []string{"clusterkit", "clusterkit/degraded", "clusterkit/migration", "clusterkit/peer"}},
		{library + "control", inLibrary("control")},
		{library + "hooks", inLibrary("hooks", "control")},
		{library + "data", inLibrary("data", "hooks", "control")},
		{"clusterkit/clustertest", []string{"clusterkit", ".", "internal/testkit"}},
		{"engine", []string{"engine", "clusterkit/degraded", "clusterkit/migration", "clusterkit/peer", "clusterkit"}},
		{"console/webpage", nil},
		{"console", []string{"console/webpage"}},
		{"kvstore/client/clusterview", []string{"kvstore/api"}},
		{"internal/cli", []string{"internal/cli", "kvstore/api"}},
		{"replicatedreader", []string{"engine", "clusterkit"}},

		{"internal/measure", toolFolders},
		{"test/measure/model", nil},
		{"internal/faults", toolFolders},
		{"test/localcluster", toolFolders},

		{"kvstore/api", nil},
		{store + "wire", []string{store + "wire", "kvstore/api", "kvstore/collection", "engine/partition", "internal/httpkit"}},
		{store + "disk", []string{store + "disk", store + "wire/effect", "engine/partition", "engine/wal", "engine"}},
		{store + "core", inStore("core", "disk", "wire")},
		{store + "feature", inStore("feature", "core", "disk", "wire")},
		{store + "serve", []string{store + "serve", store + "feature", store + "core", store + "wire", "kvstore/api", "clusterkit"}},
		{store + "sim", []string{store + "sim", store + "core", store + "wire", "kvstore/api", "engine/partition", "test/measure/model", "test/kit/schedule"}},
		{store + "storetest", append(inStore("serve", "feature", "core", "disk", "wire"), "internal/testkit")},
		{store + "testworld", []string{"kvstore", "clusterkit", "internal/testkit"}},
		{store + "scenarios", nil},
		{store + "transcripts", nil},
		{store + "conformance", nil},
	}
	for i, name := range core {
		allowed := []string{"disk", "wire", "core/" + name}
		for _, lower := range core[i+1:] {
			allowed = append(allowed, "core/"+lower)
		}
		all = append(all, layer{store + "core/" + name, inStore(allowed...)})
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
		if !ok && below(folder, "internal", "kvstore/internal") && !below(folder, "internal/testkit") {
			t.Errorf("%s is in no layer: move it into one of the folders that ARCHITECTURE.md lists", folder)
		}
		if l.folder == store+"core" && folder != l.folder {
			t.Errorf("%s has no place in the order of the core", folder)
		}
		used[l.folder] = true
		for _, path := range imported(p.Imports, module) {
			other := cmp.Or(strings.TrimPrefix(path[len(module):], "/"), ".")
			if ok && !below(other, "internal/base") && !below(other, l.mayImport...) {
				t.Errorf("%s imports %s, but may only import internal/base and %v", folder, other, l.mayImport)
			}
		}
	}
	for _, l := range layers() {
		if !used[l.folder] {
			t.Errorf("there is no package in %s", l.folder)
		}
	}
}

func TestProgramsContainNoTestTools(t *testing.T) {
	packages := builds(t)
	for _, product := range []string{"", "/cmd/kvnode", "/cmd/kvctl", "/kvstore/objects", "/replicatedreader", "/console"} {
		tools := imported(packages[module+product].Deps,
			module+"/internal/testkit", module+"/"+store+"sim", module+"/"+store+"storetest",
			module+"/internal/measure", module+"/internal/faults", module+"/test/localcluster", module+"/test")
		if len(tools) > 0 {
			t.Errorf("%s depends on %v", module+product, tools)
		}
	}
}
