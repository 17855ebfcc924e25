package script

import (
	"bytes"
	"slices"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A node must announce a script that may publish before it runs, and can itself run one that only reads.
// So it reads the text of the script. Most scripts name each command that they call, as in
// redis.call('GET', KEYS[1]).

// waysToCall are the only global variables through which a script can reach redis.call. A script that
// finds another way to publish fails, because its request has no channels.
var waysToCall = []string{"redis", "server", "_G", "loadstring"}

func publishes(name []byte) bool { return command.Is(name, "publish") || command.Is(name, "spublish") }

// writes reports whether a command changes something. A message counts as a change.
func writes(name []byte) bool {
	spec := command.Lookup(name)
	return publishes(name) || spec != nil && spec.Writes()
}

// mayCall reports whether a script may call a command of some kind. It is false only if the text shows that
// it cannot. A local variable counts as the global one of the same name, which errs on the safe side.
func mayCall(tokens []ast.Token, isOfKind func(name []byte) bool) bool {
	for i, token := range tokens {
		if token.Type != parse.TIdent || !slices.Contains(waysToCall, token.Str) {
			continue
		}
		isField := i > 0 && startsWith(tokens[i-1:], '.') // as in options.server
		if !isField && !isHarmless(token.Str, tokens[i+1:], isOfKind) {
			return true
		}
	}
	return false
}

// isHarmless reports whether one use of a variable certainly leads to no command of the kind. after are
// the tokens behind it.
func isHarmless(variable string, after []ast.Token, isOfKind func(name []byte) bool) bool {
	if startsWith(after, '=') { // it is not read, as in {server = 1}
		return true
	}
	if variable == "_G" || !startsWith(after, '.', parse.TIdent) {
		return false
	}
	if field := after[1].Str; field != "call" && field != "pcall" {
		return true
	}
	arguments := after[2:]
	if !startsWith(arguments, '(', parse.TString, ',') && !startsWith(arguments, '(', parse.TString, ')') {
		return false
	}
	return !isOfKind([]byte(arguments[1].Str))
}

func startsWith(tokens []ast.Token, types ...int) bool {
	hasType := func(token ast.Token, tokenType int) bool { return token.Type == tokenType }
	return len(tokens) >= len(types) && slices.EqualFunc(tokens[:len(types)], types, hasType)
}

// tokensOf splits a script into its names, strings, numbers and signs, as the compiler does. It returns
// nil if that fails, because such a script never runs.
func tokensOf(source []byte) (tokens []ast.Token) {
	if bytes.HasPrefix(source, []byte("#!")) {
		_, source, _ = bytes.Cut(source, []byte("\n"))
	}
	scanner := parse.NewScanner(bytes.NewReader(source), chunkName)
	lexer := new(parse.Lexer)
	for {
		token, err := scanner.Scan(lexer)
		if err != nil {
			return nil
		}
		if token.Type == parse.EOF {
			return tokens
		}
		tokens = append(tokens, token)
	}
}
