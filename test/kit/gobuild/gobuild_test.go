package gobuild

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

// printing returns the source of a program that prints a word.
func printing(word string) string {
	return "package main\n\nfunc main() { print(\"" + word + "\") }\n"
}

func TestProgramsFollowTheirSourceAndTheirEdits(t *testing.T) {
	cache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// Each call of update stands for another process.
	expect := func(want, dir string, edits ...mutation.Edit) {
		t.Helper()
		binary, err := update(dir, edits)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := exec.CommandContext(t.Context(), binary).CombinedOutput(); string(got) != want {
			t.Errorf("%s prints %q, want %q: %v", dir, got, want, err)
		}
	}
	write("go.mod", "module "+mainModule+"\n")
	write("tool/main.go", printing("first"))
	write("tool/inner/main.go", printing("inner"))
	expect("first", "tool")
	expect("inner", "tool/inner")
	expect("edited", "tool", mutation.Edit{File: "tool/main.go", Old: "first", New: "edited"})
	write("tool/main.go", printing("second"))
	expect("second", "tool")
}
