package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
)

// This file answers a command line that was written as for redis-cli, such as "kvctl
// hset a b c", with the one that does the same in kvctl. It never runs that line itself.

// maxSuggestion is the length of the longest line that repeats the user's arguments.
const maxSuggestion = 400

// setOptions are the words that may follow the value in the SET of Redis.
var setOptions = []string{"EX", "PX", "EXAT", "PXAT", "NX", "XX", "GET", "KEEPTTL"}

// clusterReports are the subcommands of Redis's CLUSTER that describe the cluster.
var clusterReports = []string{"INFO", "NODES", "SLOTS", "SHARDS"}

// checkRedisSyntax returns an error with a suggestion if the words are a Redis command, and no command of kvctl.
func checkRedisSyntax(root *cobra.Command, words []string) error {
	if namesHost(words) {
		return errors.New("-h shows help: to select a node, use --endpoints HOST:PORT with its HTTP port")
	}
	l := parse(subcommand(root, "run"), words)
	if subcommand(root, l.name) != nil {
		return checkOwn(l)
	}
	name := strings.ToUpper(l.name)
	own := subcommand(root, strings.ToLower(name))
	_, scripted := rediscommand.Scripted(name)
	kind := rediscommand.KindOf(name)
	advice := rediscommand.Advice(name)
	if !scripted && kind == "" && advice == "" {
		return nil
	}

	intro := name + " is a Redis command. In kvctl, use"
	if command := equivalent(name, l); command != "" {
		return suggest(intro, command)
	}
	if own != nil {
		if command := inLowerCase(own, words); command != "" {
			return suggest("kvctl commands are lowercase. Use", command)
		}
	}
	switch {
	case advice != "":
		return errors.New(advice)
	case kind == rediscommand.Absent && !scripted:
		return errors.New(rediscommand.Lacking(name))
	default:
		return suggest(intro, l.withRun())
	}
}

// namesHost reports whether the words begin with the flag -h of redis-cli, as in "-h 10.0.0.1 get k".
func namesHost(words []string) bool {
	if len(words) < 2 || words[0] != "-h" {
		return false
	}
	return words[1] == "localhost" || strings.ContainsAny(words[1], ".:")
}

// checkOwn is [checkRedisSyntax] for a command that both kvctl and Redis have, with arguments that only Redis takes.
func checkOwn(l line) error {
	switch {
	case l.unclear:
		return nil
	case l.name == "set" && len(l.args) > 2 && slices.Contains(setOptions, strings.ToUpper(l.args[2])):
		return suggest("set takes flags, such as --ttl 30s and --if-absent. For Redis options, use", l.withRun())
	case l.name == "del" && len(l.args) == 2 && l.args[0] == "prefix":
		return suggest("--prefix has two dashes. To see how many keys it would delete, use",
			commandLine("del", l.flagWords(), []string{"--prefix", l.args[1], "--dry-run"}))
	case l.name == "del" && len(l.args) > 1 && !slices.ContainsFunc(l.args, looksLikeFlag):
		return suggest("del takes one KEY: quote a key that contains spaces, or use --start and --end for a range. To delete each argument as a key, use", l.withRun())
	case l.name == "scan" && len(l.args) > 1 && isNumber(l.args[0]) && !slices.ContainsFunc(l.args, looksLikeFlag):
		return suggest("scan needs no cursor, and prints all keys. Use", equivalent("SCAN", l))
	case l.name == "cluster" && len(l.args) == 1 && slices.Contains(clusterReports, strings.ToUpper(l.args[0])):
		return suggest("CLUSTER "+strings.ToUpper(l.args[0])+" is a Redis command. In kvctl, use", equivalent("CLUSTER", l))
	default:
		return nil
	}
}

// equivalent returns the command line for a Redis command whose job another command of kvctl does, or "".
func equivalent(name string, l line) string {
	inDatabase := l.flagWords("endpoints", "timeout", "db")
	switch {
	case name == "INFO", name == "CLUSTER":
		return commandLine("status", l.flagWords("endpoints", "timeout"))
	case name == "DBSIZE":
		return commandLine("count", inDatabase)
	case name == "KEYS" && len(l.args) == 0:
		return commandLine("scan", inDatabase)
	case name == "KEYS" && len(l.args) == 1:
		return listing(inDatabase, l.args[0])
	case name == "SCAN" && len(l.args) > 0 && isNumber(l.args[0]):
		pattern, _ := l.option("MATCH")
		if _, byType := l.option("TYPE"); byType && pattern == "" {
			return commandLine("scan", inDatabase, []string{"-o", "types"})
		}
		return listing(inDatabase, cmp.Or(pattern, "*"))
	case name == "EXPIRE" && len(l.args) > 1 && isNumber(l.args[1]): // kvctl expire needs a unit
		return l.withRun()
	default:
		return ""
	}
}

// listing returns the command line that prints the keys which match a pattern of Redis.
func listing(flags []string, pattern string) string {
	prefix, open := strings.CutSuffix(pattern, "*")
	switch {
	case !open || strings.ContainsAny(prefix, `*?[\`):
		return line{name: "KEYS", args: []string{pattern}, flags: []flag{{words: flags}}}.withRun()
	case prefix == "":
		return commandLine("scan", flags)
	default:
		return commandLine("scan", flags, []string{"--prefix", prefix})
	}
}

// inLowerCase returns the command line for the command of kvctl that has the name of a Redis command. It
// returns "" if the arguments do not fit that command, or would mean something else there.
func inLowerCase(own *cobra.Command, words []string) string {
	l := parse(own, words)
	if l.unclear || l.name == "" {
		return commandLine("help", []string{own.Name()})
	}
	if own.ParseFlags(l.flagWords()) != nil || own.ValidateArgs(l.args) != nil || slices.ContainsFunc(l.args, looksLikeFlag) {
		return ""
	}
	if name := own.Name(); name == "watch" || name == "restore" { // only their names are those of Redis
		return ""
	}
	return commandLine(own.Name(), l.flagWords(), l.args)
}

// withRun returns the command line that passes a Redis command to kvctl run.
func (l line) withRun() string {
	flags, name := l.flagWords(), []string{strings.ToUpper(l.name)}
	mistakenForFlag := func(arg string) bool { return strings.HasPrefix(arg, "--") || strings.HasPrefix(arg, "-o") }
	if slices.ContainsFunc(l.args, mistakenForFlag) {
		flags = append(flags, "--")
	}
	command := commandLine("run", flags, name, l.args)
	missing := len(l.args) == 0 && needsArguments(l.name)
	doubtful := len(l.args) > 0 && l.unclear
	if missing || doubtful || len(command) > maxSuggestion {
		return commandLine("run", flags, name, []string{"ARGUMENT..."})
	}
	return command
}

// needsArguments reports whether a command that run executes has arguments. Each one on keys has.
func needsArguments(name string) bool {
	script, scripted := rediscommand.Scripted(name)
	return !scripted || script.MinArgs > 0
}

func commandLine(command string, words ...[]string) string {
	return cli.ShellLine(append([]string{"kvctl", command}, slices.Concat(words...)...)...)
}

func suggest(intro, command string) error { return fmt.Errorf("%s:\n  %s", intro, command) }

// subcommand returns the command with this name or alias, or nil.
func subcommand(root *cobra.Command, name string) *cobra.Command {
	for _, cmd := range root.Commands() {
		if cmd.Name() == name || cmd.HasAlias(name) {
			return cmd
		}
	}
	return nil
}

func looksLikeFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

func isNumber(arg string) bool {
	_, err := strconv.ParseInt(arg, 10, 64)
	return err == nil
}
