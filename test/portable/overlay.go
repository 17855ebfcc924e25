package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

var buildConstraint = regexp.MustCompile(`(?m)^//go:build .*$`)

// writeOverlay writes the overlay for the module in root. It returns the directories of the affected packages.
func writeOverlay(root, file string) ([]string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	here, err := list(root, runtime.GOOS+"/"+runtime.GOARCH, "./...")
	if err != nil {
		return nil, err
	}
	onMac, err := list(root, "darwin/arm64", "./...")
	if err != nil {
		return nil, err
	}
	o := overlay{Replace: map[string]string{}, file: file}
	var changed []string
	for _, mac := range onMac {
		i := slices.IndexFunc(here, func(p goPackage) bool { return p.Dir == mac.Dir })
		if i < 0 || needsMacOS(mac) {
			continue
		}
		if err := o.swap(here[i], mac); err != nil {
			return nil, err
		}
		if !slices.Equal(here[i].GoFiles, mac.GoFiles) {
			changed = append(changed, mac.ImportPath)
		}
	}
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	return affected(root, onMac, changed), write(file, text)
}

// affected returns the directories of the packages that have changed, or that import such a package directly.
func affected(root string, packages []goPackage, changed []string) (dirs []string) {
	hasChanged := func(path string) bool { return slices.Contains(changed, path) }
	for _, p := range packages {
		if hasChanged(p.ImportPath) || slices.ContainsFunc(p.Imports, hasChanged) {
			dirs = append(dirs, "."+strings.TrimPrefix(p.Dir, root))
		}
	}
	return dirs
}

// needsMacOS reports whether a package has a file that no other system can compile. Only the type check covers it.
func needsMacOS(p goPackage) bool {
	return slices.ContainsFunc(p.GoFiles, func(name string) bool { return strings.HasSuffix(name, "_darwin.go") })
}

// overlay is the format of the flag -overlay.
type overlay struct {
	// Replace has the path of the new content for each file, or "" to hide the file.
	Replace map[string]string

	file string
}

// swap hides the files that only from has, and adds those that only to has.
func (o overlay) swap(from, to goPackage) error {
	fromFiles := slices.Concat(from.GoFiles, from.TestGoFiles, from.XTestGoFiles)
	toFiles := slices.Concat(to.GoFiles, to.TestGoFiles, to.XTestGoFiles)
	for _, name := range fromFiles {
		if !slices.Contains(toFiles, name) {
			o.Replace[filepath.Join(from.Dir, name)] = ""
		}
	}
	for _, name := range toFiles {
		if slices.Contains(fromFiles, name) {
			continue
		}
		if err := o.unconstrain(filepath.Join(to.Dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// unconstrain replaces a file by a copy without its build constraint. The lines keep their numbers.
func (o overlay) unconstrain(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	// The copy must not end in .go, or the pattern ./... would find it.
	replacement, err := filepath.Abs(fmt.Sprintf("%s.%d", o.file, len(o.Replace)))
	if err != nil {
		return err
	}
	o.Replace[path] = replacement
	return write(replacement, buildConstraint.ReplaceAll(text, nil))
}

func write(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
