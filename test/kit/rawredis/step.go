package rawredis

import (
	"fmt"
	"strings"
)

// Step is a command for the first or the second connection to a server.
type Step struct {
	Conn int
	Args []string
	// Calls are the commands that a script of Lua or an EXEC runs, if it replies with a list of their replies.
	Calls []Step
}

// Name returns the name of the command in lower case.
func (s Step) Name() string { return strings.ToLower(s.Args[0]) }

// Steps parses commands, such as "SET k 1;2:GET k". Those for the second connection begin with "2:".
func Steps(text string) (script []Step) {
	for command := range strings.SplitSeq(text, ";") {
		s := Step{}
		if rest, ok := strings.CutPrefix(command, "2:"); ok {
			s.Conn, command = 1, rest
		}
		s.Args = strings.Split(command, " ")
		script = append(script, s)
	}
	return script
}

// String returns a line for redis-cli.
func (s Step) String() string {
	words := make([]string, len(s.Args))
	for i, arg := range s.Args {
		words[i] = quoteForRedis(arg)
	}
	return strings.Join(words, " ")
}

func quoteForRedis(word string) string {
	var quoted strings.Builder
	for _, b := range []byte(word) {
		if b < ' ' || b > '~' || b == '"' || b == '\\' {
			fmt.Fprintf(&quoted, `\x%02x`, b)
		} else {
			quoted.WriteByte(b)
		}
	}
	if word != "" && quoted.Len() == len(word) && !strings.ContainsAny(word, " '") {
		return word
	}
	return `"` + quoted.String() + `"`
}
