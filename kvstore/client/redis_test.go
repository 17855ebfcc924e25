package client

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	_ "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype" // it registers its commands
)

// The client repeats these commands without a request ID.
func TestTheReadCommandsDoNotWrite(t *testing.T) {
	for _, name := range readCommands {
		if spec := command.Lookup([]byte(name)); spec == nil || spec.Writes() {
			t.Errorf("%s is not in the table, or may write", name)
		}
	}
}
