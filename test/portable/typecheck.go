package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
)

// typecheck returns the type errors of some packages and their tests on a platform.
//
// go vet would first compile all dependencies for that platform, which takes minutes. This
// function only reads their declarations.
func typecheck(dir, platform string, patterns []string) error {
	packages, err := list(dir, platform, append([]string{"-deps", "-test"}, patterns...)...)
	if err != nil {
		return err
	}
	_, goarch, _ := strings.Cut(platform, "/")
	c := checker{
		sizes:     types.SizesFor("gc", goarch),
		positions: token.NewFileSet(),
		parsed:    map[string]*ast.File{},
		checked:   map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for _, p := range packages { // dependencies come first
		isGeneratedMain := strings.HasSuffix(p.ImportPath, ".test")
		if p.ImportPath == "unsafe" || isGeneratedMain {
			continue
		}
		if err := c.check(p); err != nil {
			return fmt.Errorf("%s does not compile for %s:\n%w", p.ImportPath, platform, err)
		}
	}
	return nil
}

type checker struct {
	sizes     types.Sizes
	positions *token.FileSet
	// parsed has the files by path, because a package and its tests share files.
	parsed map[string]*ast.File
	// checked has the packages by [goPackage].ImportPath.
	checked map[string]*types.Package
}

func (c checker) check(p goPackage) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := c.parse(filepath.Join(p.Dir, name))
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	var errs []error
	config := types.Config{
		IgnoreFuncBodies: p.DepOnly,
		Importer:         importer{c.checked, p.ImportMap},
		Sizes:            c.sizes,
		Error:            func(err error) { errs = append(errs, err) },
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	c.checked[p.ImportPath], _ = config.Check(path, c.positions, files, nil) // errs has all errors
	return errors.Join(errs...)
}

func (c checker) parse(path string) (*ast.File, error) {
	if file := c.parsed[path]; file != nil {
		return file, nil
	}
	file, err := parser.ParseFile(c.positions, path, nil, parser.SkipObjectResolution)
	c.parsed[path] = file
	return file, err
}

// importer finds the imports of one package.
type importer struct {
	checked   map[string]*types.Package
	importMap map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if mapped, ok := i.importMap[path]; ok {
		path = mapped
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list has not listed %s", path)
}
