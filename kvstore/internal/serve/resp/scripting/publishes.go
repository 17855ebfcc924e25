package scripting

import (
	"bytes"
	"regexp"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// namedCall matches what follows "redis.call" if the script spells the command out, and captures the command.
var namedCall = regexp.MustCompile(`^\s*\(\s*["'](\w+)["']\s*[,)]`)

// maxNamedCall limits that text, so that a match takes the same time in a long script.
const maxNamedCall = 128

// mayPublish reports whether a script may publish. It is false only if the word "call" is always followed
// by the name of another command. Most scripts are like that.
func mayPublish(source []byte) bool {
	for {
		_, rest, found := bytes.Cut(source, []byte("call"))
		if !found {
			return false
		}
		name := namedCall.FindSubmatch(rest[:min(len(rest), maxNamedCall)])
		if name == nil || command.Is(name[1], "publish") || command.Is(name[1], "spublish") {
			return true
		}
		source = rest
	}
}
