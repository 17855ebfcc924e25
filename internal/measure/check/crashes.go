package check

import (
	"bufio"
	"io"
	"os"
	"strings"
)

// Crashes finds the lines in a node's log that report a crash. A process may
// stop because of a problem that it has found, such as a failing disk, or
// because of a bug.
func Crashes(node string, log io.Reader) ([]Finding, error) {
	var found []Finding
	scanner := bufio.NewScanner(log)
	scanner.Buffer(make([]byte, 0, 1<<16), 1<<24)
	for scanner.Scan() {
		line := scanner.Text()
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") || strings.Contains(line, ` msg="the node stops: `) {
			found = append(found, Finding{Kind: Crashed, Unit: node, Detail: line})
		}
	}
	return found, scanner.Err()
}

// CrashesFile calls Crashes for a log file.
func CrashesFile(node, path string) ([]Finding, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return Crashes(node, f)
}
