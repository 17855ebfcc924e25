package harness

import "github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"

// PromptExit keeps a program with the race detector from sleeping for a second at its end.
const PromptExit = "GORACE=atexit_sleep_ms=0"

// BuildPrograms builds kvnode and kvctl, and returns their paths. TestMain calls it, so that the
// time to build counts against the timeout of no test.
func BuildPrograms() (kvnode, kvctl string, err error) {
	kvnode, err = gobuild.Shared("cmd/kvnode")
	if err != nil {
		return "", "", err
	}
	kvctl, err = gobuild.Shared("cmd/kvctl")
	return kvnode, kvctl, err
}
