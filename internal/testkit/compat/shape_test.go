//go:build compat

package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/types/typeutil"
)

// shapeDiff compares everything that a program can reach from the exported names of a
// package. Unlike apidiff, it follows types into internal packages, and reads JSON tags.
type shapeDiff struct {
	seen   map[[2]types.Type]bool // pairs of old and new named types
	breaks []string
}

// storeCore is the one type at which the comparison stops, because no program can get a value of it.
// Only a program.Program that was passed to kvstore.Node.Install receives one. The methods of that
// interface take types of internal packages, so only package objects can implement it.
const storeCore = module + "/kvstore/internal/core.Core"

func newShapeDiff() *shapeDiff { return &shapeDiff{seen: map[[2]types.Type]bool{}} }

func (d *shapeDiff) report(at, format string, args ...any) {
	d.breaks = append(d.breaks, at+": "+fmt.Sprintf(format, args...))
}

func (d *shapeDiff) packages(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		d.objects(strings.TrimPrefix(old.Path(), module+"/"), old.Scope().Lookup(name), now.Scope().Lookup(name))
	}
}

func (d *shapeDiff) objects(parent string, old, now types.Object) {
	switch at := parent + "." + old.Name(); {
	case !old.Exported():
	case now == nil:
		d.report(at, "removed")
	case valueOf(old) != valueOf(now):
		d.report(at, "value changed from %s to %s", valueOf(old), valueOf(now))
	default:
		d.types(at, old.Type(), now.Type())
	}
}

func (d *shapeDiff) types(at string, old, now types.Type) {
	old, now = types.Unalias(old), types.Unalias(now)
	oldKind, oldParts := split(old)
	nowKind, nowParts := split(now)
	if oldKind != nowKind || len(oldParts) != len(nowParts) {
		d.report(at, "changed from %s to %s", old, now)
		return
	}
	for i := range oldParts {
		d.types(at, oldParts[i], nowParts[i])
	}
	switch old := old.(type) {
	case *types.Named:
		if pair := [2]types.Type{old, now}; isOurs(old) && !d.seen[pair] && old.String() != storeCore {
			d.seen[pair] = true
			d.members(at, old, now)
		}
	case *types.Struct, *types.Interface:
		d.members(at, old, now)
	}
}

// members compares the methods and fields of two types.
func (d *shapeDiff) members(at string, old, now types.Type) {
	if types.Comparable(old) && !types.Comparable(now) {
		d.report(at, "no longer comparable")
	}
	d.promoted(at, old, now)
}

// promoted checks that now has the methods and fields of old, which may be only an embedded part of a type.
func (d *shapeDiff) promoted(at string, old, now types.Type) {
	for _, method := range typeutil.IntuitiveMethodSet(old, nil) {
		d.objects(at, method.Obj(), member(now, method.Obj().Name()))
	}
	fields, ok := old.Underlying().(*types.Struct)
	if !ok {
		if old != old.Underlying() {
			d.types(at, old.Underlying(), now.Underlying())
		}
		return
	}
	// The tags of a type that has gained its own encoder no longer show its JSON.
	tagged := member(now, "MarshalJSON") == nil || member(old, "MarshalJSON") != nil
	for field := range fields.Fields() {
		name := field.Name()
		if field.Embedded() && !field.Exported() {
			d.promoted(at, field.Type(), now)
		}
		d.objects(at, field, member(now, name))
		if was, is := jsonTag(old, name), jsonTag(now, name); tagged && member(now, name) != nil && was != is {
			d.report(at+"."+name, "JSON tag changed from %q to %q", was, is)
		}
	}
}

// split returns what must stay equal in a type, and the types that it is made of. The
// name of a type of this module may change, since an alias can keep the old one.
func split(t types.Type) (kind string, parts []types.Type) {
	switch t := t.(type) {
	case *types.Named:
		if parts = slices.Collect(t.TypeArgs().Types()); isOurs(t) {
			return "named", parts
		}
		return t.Origin().String(), parts
	case *types.Pointer:
		return "*", []types.Type{t.Elem()}
	case *types.Slice:
		return "[]", []types.Type{t.Elem()}
	case *types.Array:
		return fmt.Sprint("array ", t.Len()), []types.Type{t.Elem()}
	case *types.Chan:
		return fmt.Sprint("chan ", t.Dir()), []types.Type{t.Elem()}
	case *types.Map:
		return "map", []types.Type{t.Key(), t.Elem()}
	case *types.Signature:
		return fmt.Sprint("func ", t.Variadic()), []types.Type{t.Params(), t.Results()}
	case *types.Tuple:
		for v := range t.Variables() {
			parts = append(parts, v.Type())
		}
		return "tuple", parts
	case *types.Struct:
		return "struct", nil
	case *types.Interface:
		return fmt.Sprint("interface ", t.NumMethods()), nil
	case *types.TypeParam:
		return fmt.Sprint("parameter ", t.Index()), nil
	default:
		return t.String(), nil
	}
}

func isOurs(t *types.Named) bool {
	return t.Obj().Pkg() != nil && strings.HasPrefix(t.Obj().Pkg().Path(), module)
}

// valueOf returns the value of a constant, and "" for other objects.
func valueOf(o types.Object) string {
	if c, ok := o.(*types.Const); ok {
		return c.Val().ExactString()
	}
	return ""
}

// member returns an exported field or method, or nil.
func member(t types.Type, name string) types.Object {
	found, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
	return found
}

// jsonTag returns the tag of a field, which may belong to an embedded struct.
func jsonTag(t types.Type, name string) (tag string) {
	found, path, _ := types.LookupFieldOrMethod(t, true, nil, name)
	if _, ok := found.(*types.Var); !ok {
		return ""
	}
	for _, i := range path {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			t = pointer.Elem()
		}
		fields := t.Underlying().(*types.Struct)
		t, tag = fields.Field(i).Type(), reflect.StructTag(fields.Tag(i)).Get("json")
	}
	return tag
}

func TestCompatShapeDiffFindsBreaks(t *testing.T) {
	compile := func(source string) *types.Package {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", "package p; type T = hidden; type hidden "+source, 0)
		must(t, err)
		p, err := new(types.Config).Check(module+"/p", files, []*ast.File{file}, nil)
		must(t, err)
		return p
	}
	for _, tc := range []struct{ old, now, want string }{
		{"struct{ A *T; b int }", "struct{ A *T; C int }", ""},
		{"struct{ A int }", "struct{ B int }", "p.T.A: removed"},
		{"struct{ e }; type e struct{ A int }", "struct{}", "p.T.A: removed"},
		{"struct{ A map[int][]int }", "struct{ A map[int][]uint }", "p.T.A: changed from int to uint"},
		{"struct{ A int `json:\"a\"` }", "struct{ A int }", `p.T.A: JSON tag changed from "a" to ""`},
		{"struct{}", "struct{ a []int }", "p.T: no longer comparable"},
		{"struct{ e; a []int }; type e struct{}", "struct{ e; a []int }; type e struct{}", ""},
		{"int", "string", "p.T: changed from int to string"},
		{"int; func (*T) M() {}", "int", "p.T.M: removed"},
		{"func()", "func(int)", "p.T: changed from () to (int)"},
		{"interface{}", "interface{ M() }", "p.T: changed from interface{} to interface{M()}"},
		{"int; const C = 1", "int; const C = 2", "p.C: value changed from 1 to 2"},
	} {
		diff := newShapeDiff()
		diff.packages(compile(tc.old), compile(tc.now))
		if got := strings.Join(diff.breaks, "; "); got != tc.want {
			t.Errorf("from %s to %s: got %q, want %q", tc.old, tc.now, got, tc.want)
		}
	}
}
