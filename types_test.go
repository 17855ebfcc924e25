package clusterkit_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

// go doc does not show the fields of an alias, so its comment has to.
func TestTheCommentsOfAliasesNameTheirFields(t *testing.T) {
	comments := typeComments(t, "types.go")
	for _, value := range []any{clusterkit.Config{}, clusterkit.PartitionChange{}} {
		alias := reflect.TypeOf(value)
		var names []string
		for field := range alias.Fields() {
			names = append(names, field.Name)
		}
		for _, name := range names {
			if ast.IsExported(name) && !regexp.MustCompile(`\b`+name+`\b`).MatchString(comments[alias.Name()]) {
				t.Errorf("the comment of %s does not name %s", alias.Name(), name)
			}
		}
	}
}

// typeComments returns the comments of the declarations with one type, by its name.
func typeComments(t *testing.T, paths ...string) map[string]string {
	t.Helper()
	comments := map[string]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.TYPE && len(group.Specs) == 1 {
				comments[group.Specs[0].(*ast.TypeSpec).Name.Name] = group.Doc.Text()
			}
		}
	}
	return comments
}
