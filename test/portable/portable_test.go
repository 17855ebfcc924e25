package main

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// moduleWith returns the directory of a module with these files.
func moduleWith(t *testing.T, files map[string]string) string {
	t.Helper()
	t.Setenv("GOWORK", "off")
	dir := t.TempDir()
	files["go.mod"] = "module m\n\ngo 1.26\n"
	for name, text := range files {
		if err := write(filepath.Join(dir, name), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestTheTypeCheckFindsWhatOnlyAnotherSystemCompiles(t *testing.T) {
	for file, text := range map[string]string{
		"a/a_darwin.go":      "package a\nfunc g() { f(1) }",
		"a/a_darwin_test.go": "package a\nfunc g() { f(1) }",
		"a/b_darwin_test.go": "package a_test\nimport \"m/a\"\nfunc g() { a.F() }",
	} {
		dir := moduleWith(t, map[string]string{"a/a.go": "package a\nfunc f() {}", file: text})
		if err := typecheck(dir, "darwin/arm64", []string{"./..."}); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("%s for macOS: %v", file, err)
		}
		if err := typecheck(dir, "linux/amd64", []string{"./..."}); err != nil {
			t.Errorf("%s for Linux: %v", file, err)
		}
	}
}

func TestTheOverlaySwapsInTheFallbacks(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("this system compiles the fallbacks without an overlay")
	}
	dir := moduleWith(t, map[string]string{
		"a/a_linux.go":      "package a",
		"a/a_linux_test.go": "package a",
		"a/a_other.go":      "//go:build !linux\n\npackage a",
		"b/b_linux.go":      "package b",
		"b/b_darwin.go":     "package b",
		"c/c.go":            "package c\nimport _ \"m/a\"",
	})
	file := filepath.Join(dir, "bin", "overlay.json")
	changed, err := writeOverlay(dir, file)
	if err != nil || !slices.Equal(changed, []string{"./a", "./c"}) {
		t.Fatalf("the overlay changes %v, error %v", changed, err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "list", "-overlay", file, "-f", "{{.GoFiles}}{{.TestGoFiles}}", "./...")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if want := "[a_other.go][]\n[b_linux.go][]\n[c.go][]\n"; err != nil || string(out) != want {
		t.Errorf("the files are\n%swant\n%serror %v", out, want, err)
	}
}
