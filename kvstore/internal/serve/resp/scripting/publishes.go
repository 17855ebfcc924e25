package scripting

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// A node must announce a script that may publish before it runs, so it reads the text of the script.
// Most scripts name each command that they call, as in redis.call('GET', KEYS[1]).

// waysToCall are the only global variables through which a script can reach redis.call.
// A script that publishes in another way fails, because its request has no channels.
var waysToCall = []string{"redis", "server", "_G", "loadstring"}

// maxUse limits the text after such a variable, so that a match takes the same time in a long script.
const maxUse = 128

// namedUse matches the text after a variable, such as ".log" or ".call('GET',". It captures the field,
// and the first argument if that is a plain word in quotes.
var namedUse = regexp.MustCompile(`^\.(\w+)(?:\s*\(\s*["'](\w+)["']\s*[,)])?`)

// longerName matches the rest of another name, such as "_key" in "redis_key".
var longerName = regexp.MustCompile(`^\w`)

// mayPublish reports whether a script may publish. It is false only if the text shows that it cannot.
// Comments and strings count as code, which errs on the safe side.
func mayPublish(source []byte) bool {
	return slices.ContainsFunc(waysToCall, func(variable string) bool { return mayPublishThrough(variable, source) })
}

func mayPublishThrough(variable string, source []byte) bool {
	for {
		_, rest, found := bytes.Cut(source, []byte(variable))
		if !found {
			return false
		}
		if !isHarmless(variable, rest[:min(len(rest), maxUse)]) {
			return true
		}
		source = rest
	}
}

// isHarmless reports whether one use of a variable certainly leads to no PUBLISH. after is the text behind it.
func isHarmless(variable string, after []byte) bool {
	if longerName.Match(after) {
		return true
	}
	use := namedUse.FindSubmatch(after)
	if use == nil || variable == "_G" {
		return false
	}
	field, name := string(use[1]), use[2]
	if field != "call" && field != "pcall" {
		return true
	}
	return name != nil && !command.Is(name, "publish") && !command.Is(name, "spublish")
}
