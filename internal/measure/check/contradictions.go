package check

import (
	"bufio"
	"os"
	"strings"
)

// ContradictionsFile finds the lines in a node's log which say that a primary has tried to replace a
// committed entry of a copy. The node then replaces that copy, so clients may notice nothing. But unless
// a disk has lost data that it had synced, only a wrong store gets that far.
func ContradictionsFile(node, path string) ([]Finding, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	var found []Finding
	scanner := bufio.NewScanner(f)
	scanner.Buffer(nil, 1<<24)
	for scanner.Scan() {
		if line := scanner.Text(); strings.Contains(line, "this copy contradicts the primary") {
			found = append(found, Finding{Kind: Diverged, Unit: node, Detail: line})
		}
	}
	return found, scanner.Err()
}
