package clustertest_test

import "testing"

// This test has its own file, because godoc shows an example as a whole file
// only if the file contains no test.
func TestExample(t *testing.T) { testNoValueIsLost(t) }

func TestExampleRoot(t *testing.T) { testJobFailsOver(t) }
