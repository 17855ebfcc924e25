// Package goldenfile runs golden-file scripts: text files that hold commands and their expected output.
//
// A script is a list of blocks, separated by empty lines:
//
//	# A comment.
//	one command
//	another command
//	----
//	the output of both commands
//
// A block without output has no ---- line.
package goldenfile

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const separator = "----"

// Interpreter executes one command, given as its words. Its output must consist of whole lines,
// none of them empty. An error means that the script is wrong, and ends it.
type Interpreter func(out io.Writer, words []string) error

// Run runs each script testdata/*.txt as a subtest, with a new interpreter from start. If update
// is set, it rewrites the output in the scripts instead of comparing it. Tests pass their flag -update.
func Run(t *testing.T, update bool, start func(t *testing.T) Interpreter) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Fatal("there is no script in testdata")
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			if err := runFile(file, start(t), update); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		})
	}
}

func runFile(file string, interpret Interpreter, rewrite bool) error {
	want, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	got, err := Execute(string(want), interpret)
	if err != nil {
		return err
	}
	if rewrite {
		return os.WriteFile(file, []byte(got), 0o644)
	}
	return compare(got, string(want))
}

// Execute runs the commands of a script, and returns the script with their current output.
func Execute(script string, interpret Interpreter) (string, error) {
	var result, output strings.Builder
	inOldOutput := false
	endBlock := func() {
		if output.Len() > 0 {
			result.WriteString(separator + "\n" + output.String())
		}
		output.Reset()
		inOldOutput = false
	}
	for i, line := range strings.Split(strings.TrimSuffix(script, "\n"), "\n") {
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
			endBlock()
		case inOldOutput || line == separator:
			inOldOutput = true
			continue
		case !strings.HasPrefix(words[0], "#"):
			if err := interpret(&output, words); err != nil {
				return "", fmt.Errorf("line %d: %s: %w", i+1, line, err)
			}
		}
		result.WriteString(line + "\n")
	}
	endBlock()
	return result.String(), nil
}

// compare returns an error that shows the first line in which two scripts differ.
func compare(got, want string) error {
	if got == want {
		return nil
	}
	gotLines := strings.SplitAfter(got, "\n")
	wantLines := strings.SplitAfter(want, "\n")
	i := 0
	for gotLines[i] == wantLines[i] { // only a last line has no newline, so i stays in range
		i++
	}
	return fmt.Errorf("line %d differs; run the test with -update, and review the diff\n got: %q\nwant: %q",
		i+1, gotLines[i], wantLines[i])
}
