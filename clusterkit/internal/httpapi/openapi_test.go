package httpapi_test

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// TestSchemasAreTheTypes checks that each schema has the fields of its Go type,
// and requires those that are always present.
func TestSchemasAreTheTypes(t *testing.T) {
	types := httpapi.SchemaTypes()
	compare := func(name string, schema apitest.Spec, of reflect.Type) {
		fields := make(map[string]bool)
		jsonFields(of, fields)
		var required []string
		list, _ := schema["required"].([]any)
		for _, field := range list {
			required = append(required, field.(string))
		}
		for field, optional := range fields {
			if schema.At("properties", field) == nil {
				t.Errorf("%s.%s is not described", name, field)
			}
			if optional == slices.Contains(required, field) {
				t.Errorf("%s.%s: it may be absent: %v; it is required: %v", name, field, optional, !optional)
			}
		}
		for field := range schema.At("properties") {
			if _, ok := fields[field]; !ok {
				t.Errorf("%s has no field %s", name, field)
			}
		}
	}
	for name := range apitest.APISpec().At("components", "schemas") {
		schema := apitest.APISpec().At("components", "schemas", name)
		if of, ok := types[name]; ok {
			compare(name, schema, reflect.TypeOf(of))
			delete(types, name)
		} else if schema["type"] == "object" {
			t.Errorf("schema %s is of no type", name)
		}
	}
	compare("Error.error", apitest.APISpec().At("components", "schemas", "Error", "properties", "error"), reflect.TypeFor[httpapi.ErrorDetail]())
	for name := range types {
		t.Errorf("there is no schema %s", name)
	}
}

// jsonFields adds the JSON fields of a struct, and whether each of them may be
// absent.
func jsonFields(of reflect.Type, to map[string]bool) {
	for field := range of.Fields() {
		name, option, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case name == "-":
		case field.Anonymous && name == "":
			jsonFields(field.Type, to)
		case field.IsExported():
			to[name] = option != ""
		}
	}
}

// TestCodesAreDescribed checks that openapi.json describes the codes in
// fault.go, each with one status.
func TestCodesAreDescribed(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "../../../internal/fault/fault.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	// openapi.json omits fault.CodeIncarnation, which only nodes and the leader
	// exchange.
	wanted := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		constant, ok := n.(*ast.ValueSpec)
		if !ok || constant.Type == nil {
			return true
		}
		if of, ok := constant.Type.(*ast.Ident); ok && of.Name == "Code" {
			if value, err := strconv.Unquote(constant.Values[0].(*ast.BasicLit).Value); err == nil {
				wanted[value] = true
			}
		}
		return true
	})
	delete(wanted, string(fault.CodeOK))
	delete(wanted, string(fault.CodeIncarnation))
	if len(wanted) < 10 {
		t.Fatalf("fault.go seems to have these codes only: %v", wanted)
	}
	listed := apitest.APISpec().At("components", "schemas", "Code")["enum"].([]any)
	for _, name := range listed {
		if !wanted[name.(string)] {
			t.Errorf("%s is described, and is not in fault.go", name)
		}
	}
	for name := range wanted {
		if !slices.Contains(listed, any(name)) {
			t.Errorf("%s is not described", name)
		}
		if httpapi.Statuses[fault.Code(name)] == 0 {
			t.Errorf("%s has no status", name)
		}
	}
	if len(httpapi.Statuses) != len(wanted) {
		t.Errorf("%d codes have a status, %d are in fault.go", len(httpapi.Statuses), len(wanted))
	}
}

// TestExamplesAreValid checks the examples of bodies against their schemas.
func TestExamplesAreValid(t *testing.T) {
	examples := 0
	var visit func(at string, part any)
	visit = func(at string, part any) {
		switch part := part.(type) {
		case map[string]any:
			if example, ok := part["example"]; ok {
				examples++
				if errs := apitest.Spec(part).At("schema").Check(at, example); len(errs) > 0 {
					t.Error(errors.Join(errs...))
				}
			}
			for key, inner := range part {
				visit(at+"/"+key, inner)
			}
		case []any:
			for i, inner := range part {
				visit(fmt.Sprintf("%s/%d", at, i), inner)
			}
		}
	}
	visit("", map[string]any(apitest.APISpec()))
	if examples < 10 {
		t.Errorf("there are %d examples only", examples)
	}
}
