// Command portable checks on Linux the code that only other systems compile. It runs in the root
// of the repository, for "make test-portable".
//
//	portable typecheck GOOS/GOARCH PATTERN...
//	portable overlay FILE
//
// typecheck checks the types of some packages and their tests for a platform.
//
// overlay writes a file for the flag -overlay of the go command. With it, a build for Linux uses the
// same files as one for macOS, such as loop_other.go instead of loop_linux.go. It prints the
// directories of the packages whose code changes, and of those that import them.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "portable:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) >= 3 && args[0] == "typecheck":
		return typecheck(".", args[1], args[2:])
	case len(args) == 2 && args[0] == "overlay":
		dirs, err := writeOverlay(".", args[1])
		fmt.Println(strings.Join(dirs, " "))
		return err
	default:
		return errors.New("usage: portable typecheck GOOS/GOARCH PATTERN..., or portable overlay FILE")
	}
}
