package main

import (
	"os"
	"testing"

	"go.uber.org/goleak"
)

// TestMain runs the program instead of the tests if the binary is started under its name.
func TestMain(m *testing.M) {
	if os.Args[0] == "kvctl" {
		main()
	}
	goleak.VerifyTestMain(m)
}
