package repository_test

import (
	"fmt"
	"os"
	"testing"
)

// The tests name files and packages as the README does: from the root of the repository.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}
