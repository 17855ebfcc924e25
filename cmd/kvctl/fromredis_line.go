package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// line is a command line, taken apart. cobra cannot do that for a command that it does not know.
type line struct {
	// name is the first word that is no flag, and args are the later ones.
	name  string
	args  []string
	flags []flag
	// unclear is set if the user has asked for help, or a word looks like a flag that the command lacks.
	unclear bool
}

// flag is a flag as the user has typed it, such as "--db=1", or "--db" and "1".
type flag struct {
	name  string
	words []string
}

// parse takes a command line apart, with the flags of cmd. After the name, a word such as -1 is an argument.
func parse(cmd *cobra.Command, words []string) line {
	var l line
	var operands []string
	for len(words) > 0 {
		word, length := words[0], 1
		known := lookupFlag(cmd, word)
		switch {
		case word == "--":
			operands = append(operands, words[1:]...)
			length = len(words)
		case known != nil:
			if known.NoOptDefVal == "" && !strings.Contains(word, "=") {
				length = min(2, len(words))
				l.unclear = l.unclear || length < 2
			}
			l.flags = append(l.flags, flag{known.Name, words[:length]})
		case word == "-h", word == "--help", word == "help" && operands == nil:
			l.unclear = true
		case strings.HasPrefix(word, "--") && operands == nil:
			return line{} // the next word may be the value of this flag, as in "--prefix keys scan"
		case strings.HasPrefix(word, "--"):
			l.unclear = true
		default:
			operands = append(operands, word)
		}
		words = words[length:]
	}
	if len(operands) > 0 {
		l.name, l.args = operands[0], operands[1:]
	}
	return l
}

// lookupFlag returns the flag of cmd that a word names, or nil.
func lookupFlag(cmd *cobra.Command, word string) *pflag.Flag {
	word, _, _ = strings.Cut(word, "=")
	if name, isLong := strings.CutPrefix(word, "--"); isLong {
		return cmd.Flag(name)
	}
	if len(word) == 2 && word[0] == '-' {
		return cmd.Flags().ShorthandLookup(word[1:])
	}
	return nil
}

// flagWords returns the words of the flags with these names, or without names those of all flags.
func (l line) flagWords(names ...string) (words []string) {
	for _, f := range l.flags {
		if names == nil || slices.Contains(names, f.name) {
			words = append(words, f.words...)
		}
	}
	return words
}

// option returns the argument after a word of Redis such as MATCH.
func (l line) option(word string) (value string, found bool) {
	for i := 1; i < len(l.args); i++ {
		if strings.EqualFold(l.args[i-1], word) {
			return l.args[i], true
		}
	}
	return "", false
}
