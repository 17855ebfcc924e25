package goldenfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// echo prints each argument on a line.
func echo(out io.Writer, words []string) error {
	if words[0] != "echo" {
		return errors.New("unknown command")
	}
	for _, word := range words[1:] {
		fmt.Fprintln(out, word)
	}
	return nil
}

func TestOutdatedScriptsFailUntilTheyAreUpdated(t *testing.T) {
	for _, tc := range []struct{ name, script, failure, updated string }{
		{"other output", "# c\necho a\necho b\n----\na\nx\n", "line 6 ", "# c\necho a\necho b\n----\na\nb\n"},
		{"missing output", "echo a\n\necho b", "line 2 ", "echo a\n----\na\n\necho b\n----\nb\n"},
		{"surplus output", "echo\n----\na\n", "line 2 ", "echo\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "script.txt")
			if err := os.WriteFile(file, []byte(tc.script), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := runFile(file, echo, false); err == nil || !strings.HasPrefix(err.Error(), tc.failure) {
				t.Errorf("got %v, want an error for %s", err, tc.failure)
			}
			if err := runFile(file, echo, true); err != nil {
				t.Fatal(err)
			}
			if got, err := os.ReadFile(file); err != nil || string(got) != tc.updated {
				t.Errorf("got %q and %v, want %q", got, err, tc.updated)
			}
			if err := runFile(file, echo, false); err != nil {
				t.Errorf("after the update: %v", err)
			}
		})
	}
}

func TestErrorsNameTheirLine(t *testing.T) {
	_, err := Execute("echo a\n----\na\n\nshout b\n", echo)
	if want := "line 5: shout b: unknown command"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
