// Package mutation breaks the rules of the key-value store, one at a time. Tests
// build the store with a broken rule and demand that a check fails. A check that
// has never failed proves nothing.
//
// A rule is broken by text replacements, which the compiler sees through go
// build -overlay. The files on disk do not change. Only tests import this
// package.
//
// To add a rule, add it to [Rules] with the edits that break it, and run make
// planted. If no check notices, the simulator lacks one.
package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Rule is a rule of the store, with the edits that break it.
type Rule struct {
	Name string
	// Broken says what the store does when the rule is broken.
	Broken string
	// Harmless says that no check can notice, as engine/DESIGN.md argues.
	Harmless bool
	// Transactions says that only schedules with several partitions can notice.
	Transactions bool
	Edits        []Edit
}

// Edit replaces a text that occurs exactly once in a file. File is relative to
// the root of the module.
type Edit struct{ File, Old, New string }

// Overlay writes an overlay that breaks the named rule to dir, and returns its
// path for the flag -overlay of go build and go test.
func Overlay(dir, name string) (string, error) {
	all := slices.Concat(Rules, OrdinaryEvents)
	i := slices.IndexFunc(all, func(r Rule) bool { return r.Name == name })
	if i < 0 {
		return "", fmt.Errorf("there is no rule %q", name)
	}
	return OverlayOf(dir, all[i].Edits)
}

// OverlayOf is like [Overlay], for any edits.
func OverlayOf(dir string, edits []Edit) (string, error) {
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	return OverlayFor(filepath.Dir(strings.TrimSpace(string(mod))), dir, edits)
}

// OverlayFor is like [OverlayOf], for the copy of this module in root.
func OverlayFor(root, dir string, edits []Edit) (string, error) {
	files, err := apply(root, edits)
	if err != nil {
		return "", err
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for path, text := range files {
		edited := filepath.Join(dir, strconv.Itoa(len(overlay.Replace))+".go")
		if err := os.WriteFile(edited, []byte(text), 0o644); err != nil {
			return "", err
		}
		overlay.Replace[path] = edited
	}
	data, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, data, 0o644)
}

// apply returns the edited files by path.
func apply(root string, edits []Edit) (map[string]string, error) {
	files := map[string]string{}
	for _, e := range edits {
		path := filepath.Join(root, e.File)
		text, ok := files[path]
		if !ok {
			data, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(data)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			return nil, fmt.Errorf("%s has this text %d times, want once:\n%s", e.File, n, e.Old)
		}
		files[path] = strings.Replace(text, e.Old, e.New, 1)
	}
	return files, nil
}
