package resp

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The limits of an entry in SLOWLOG are those of Redis.
const (
	MaxSlowArgs = 32
	maxArgBytes = 128
)

// ShownArgs returns a command as the log shows it. a has at least the first [MaxSlowArgs] of its count
// arguments.
func ShownArgs(a message.Args, count int) []string {
	a = withoutSecrets(a[:min(count, MaxSlowArgs)])
	shown := make([]string, len(a))
	for i, arg := range a {
		shown[i] = string(arg[:min(len(arg), maxArgBytes)])
		if more := len(arg) - maxArgBytes; more > 0 {
			shown[i] += fmt.Sprintf("... (%d more bytes)", more)
		}
	}
	if count > MaxSlowArgs {
		shown[MaxSlowArgs-1] = fmt.Sprintf("... (%d more arguments)", count-MaxSlowArgs+1)
	}
	return shown
}

// ShownTransaction returns the name of EXEC, and then the name and first argument of each command.
func ShownTransaction(exec []byte, commands []message.Args) []string {
	a := message.Args{exec}
	for _, queued := range commands[:min(len(commands), MaxSlowArgs)] {
		beginning := withoutSecrets(queued[:min(len(queued), 2)])
		a = append(a, bytes.Join(beginning, []byte(" ")))
	}
	return ShownArgs(a, 1+len(commands))
}

// withoutSecrets replaces the arguments that may be a token, also in a command with a mistake.
func withoutSecrets(a message.Args) message.Args {
	isHello := command.Is(a[0], "HELLO")
	if !isHello && !command.Is(a[0], "AUTH") {
		return a
	}
	a = slices.Clone(a)
	for i := 1; i < len(a); i++ {
		if !isHello || !isHelloWord(a[i]) {
			a[i] = []byte("(redacted)")
		}
	}
	return a
}

func isHelloWord(arg []byte) bool {
	return string(arg) == "2" || string(arg) == "3" || command.Is(arg, "AUTH") || command.Is(arg, "SETNAME")
}
