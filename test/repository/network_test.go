package repository_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A node opens its sockets only through clusterkit.Options.Network, whose default is
// internal/machine. The store and the engine call other nodes only through
// clusterkit/peer. So a test can replace the whole network of a node.
func TestNodesUseOneNetwork(t *testing.T) {
	sockets := map[string][]string{
		"net":        {"Dial", "DialTCP", "DialTimeout", "Dialer", "Listen", "ListenConfig", "ListenTCP"},
		"crypto/tls": {"Dial", "DialWithDialer", "Dialer", "Listen"},
		"net/http":   {"DefaultClient", "DefaultTransport", "Get", "Head", "ListenAndServe", "ListenAndServeTLS", "Post", "PostForm"},
	}
	calls := map[string][]string{
		"net/http": {"Client", "NewRequest", "NewRequestWithContext", "Transport"},
	}
	applications := []string{"kvstore", "engine"}
	// These are clients of a node or tools of its tests, and not parts of it.
	exempt := []string{"kvstore/client", "cmd/kvnode/healthcheck.go", "kvstore/internal/test/storetest", "kvstore/internal/test/testworld"}

	for _, use := range usesOf(t, sockets, append(applications, "clusterkit", "db", "cmd/kvnode"), exempt) {
		t.Errorf("%s: use the Network of clusterkit.Options", use)
	}
	for _, use := range usesOf(t, calls, append(applications, "cmd/kvnode"), exempt) {
		t.Errorf("%s: use package clusterkit/peer", use)
	}
	if len(usesOf(t, sockets, []string{"internal/machine"}, nil)) == 0 || len(usesOf(t, calls, []string{"clusterkit/peer"}, nil)) == 0 {
		t.Error("the search does not find the allowed uses; can it find any?")
	}
}

// usesOf returns where the production code in some trees uses one of the names, which are listed
// by import path.
func usesOf(t *testing.T, names map[string][]string, trees, except []string) (uses []string) {
	t.Helper()
	for _, tree := range trees {
		err := filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			isProduction := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
			if isProduction && !below(filepath.ToSlash(path), except...) {
				uses = append(uses, usesInFile(t, names, path)...)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return uses
}

func usesInFile(t *testing.T, names map[string][]string, path string) (uses []string) {
	t.Helper()
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	// wanted has the names by the identifier that their package has in this file.
	wanted := map[string][]string{}
	for _, spec := range file.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		identifier := filepath.Base(importPath)
		if spec.Name != nil {
			identifier = spec.Name.Name
		}
		wanted[identifier] = names[importPath]
	}
	for node := range ast.Preorder(file) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		if pkg, ok := selector.X.(*ast.Ident); ok && slices.Contains(wanted[pkg.Name], selector.Sel.Name) {
			uses = append(uses, positions.Position(selector.Pos()).String()+": "+pkg.Name+"."+selector.Sel.Name)
		}
	}
	return uses
}
