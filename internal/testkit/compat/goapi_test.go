//go:build compat

package compat

import (
	"go/types"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// keptOfProtocol0 are the packages of the first release that programs can still use.
var keptOfProtocol0 = []string{".", "./clusterkit/...", "./kvstore/api", "./kvstore/client"}

// accepted are the differences that docs/reference/old-releases.md explains.
var accepted = []string{
	// Batch encodes these fields itself, as text or as base64.
	`kvstore/api.Batch.Commands.Key: JSON tag changed from "key" to "-"`,
	`kvstore/api.Batch.Commands.Value: JSON tag changed from "value,omitempty" to "-"`,
	// A request now sends an empty list. Every release reads it as all keys.
	`kvstore/api.User.Prefixes: JSON tag changed from "prefixes,omitempty" to "prefixes,omitzero"`,
}

func TestCompatGoAPI(t *testing.T) {
	today := importable(t, checkout, nil, "./...")
	forEach(t, release.Since(1), func(t *testing.T, commit string) {
		old := importableIn(t, commit, "./...")
		for _, change := range apidiff.ModuleChanges(old, today).Changes {
			if !change.Compatible {
				t.Error("apidiff:", change.Message)
			}
		}
		requireShapes(t, old, today)
	})
	// Many types of this release have moved behind aliases, which apidiff reports as breaks.
	t.Run(release.All[0].Number, func(t *testing.T) {
		requireShapes(t, importableIn(t, release.Protocol0, keptOfProtocol0...), today)
	})
}

func requireShapes(t *testing.T, old, today *apidiff.Module) {
	t.Helper()
	diff := newShapeDiff()
	for _, was := range old.Packages {
		i := slices.IndexFunc(today.Packages, func(p *types.Package) bool { return p.Path() == was.Path() })
		if i < 0 {
			t.Errorf("package %s is gone", was.Path())
			continue
		}
		diff.packages(was, today.Packages[i])
	}
	for _, message := range diff.breaks {
		if !slices.Contains(accepted, message) {
			t.Error(message)
		}
	}
	requireAtLeast(t, "named types", len(diff.seen), 50)
}

// importableIn is like importable, for a release.
func importableIn(t *testing.T, commit string, patterns ...string) (m *apidiff.Module) {
	t.Helper()
	release.Compile(t, commit, func(source string, flags []string) { m = importable(t, source, flags, patterns...) })
	return m
}

// importable loads those packages of a source tree that other modules can import.
func importable(t *testing.T, dir string, flags []string, patterns ...string) *apidiff.Module {
	t.Helper()
	const libraries = `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`
	paths := strings.Fields(goTool(t, dir, append([]string{"list", "-find", "-f", libraries}, patterns...)...))
	paths = slices.DeleteFunc(paths, isInternal)
	// Both sides use the Go of the releases. With two versions, the types of the standard library would differ.
	config := &packages.Config{Context: t.Context(), Dir: dir, Env: release.Environ(), BuildFlags: flags, Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(config, paths...)
	must(t, err)
	m := &apidiff.Module{Path: module}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("load %s in %s: %v", p.PkgPath, dir, p.Errors)
		}
		m.Packages = append(m.Packages, p.Types)
	}
	requireAtLeast(t, "packages", len(m.Packages), 6)
	return m
}

func isInternal(importPath string) bool { return strings.Contains(importPath+"/", "/internal/") }
