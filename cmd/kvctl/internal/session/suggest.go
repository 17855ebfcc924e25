package session

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
)

// NeedsCommand returns an error for a command line without a valid subcommand.
func NeedsCommand(cmd *cobra.Command, args []string) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("unexpected argument %q", args[0])
	}
	if len(args) == 0 {
		return fmt.Errorf("the command is missing, use one of: %s", strings.Join(names, ", "))
	}
	if meant := similarCommands(cmd, args[0]); meant != "" {
		return fmt.Errorf("unknown command %q: did you mean %s?", args[0], meant)
	}
	return fmt.Errorf("unknown command %q, use one of: %s", args[0], strings.Join(names, ", "))
}

// similarCommands lists the commands below parent that the user may have meant, or returns "".
// A subcommand without its parent counts as a typo, as in "kvctl drain".
func similarCommands(parent *cobra.Command, typed string) string {
	best := closest{typed: typed}
	for _, c := range parent.Commands() {
		if c.Hidden {
			continue
		}
		for _, name := range append([]string{c.Name()}, c.Aliases...) {
			if maySuggest(parent, c, name, typed) {
				best.consider(name, fmt.Sprintf("%q", c.CommandPath()))
			}
		}
	}
	if best.found != nil && best.distance == 0 {
		return best.String()
	}
	for _, child := range parent.Commands() {
		for _, c := range child.Commands() {
			if c.Name() == typed || best.found == nil && maySuggest(parent, c, c.Name(), typed) {
				best.consider(c.Name(), fmt.Sprintf("%q", c.CommandPath()))
			}
		}
	}
	if best.found == nil && !parent.HasParent() {
		for name, kind := range rediscommand.All() {
			if kind == rediscommand.Reads {
				best.consider(name, fmt.Sprintf(`"kvctl run %s"`, strings.ToUpper(name)))
			}
		}
	}
	return best.String()
}

// destructive are the names of the commands that replace or delete something.
var destructive = []string{"set", "del", "expire", "import", "restore", "remove", "decommission", "delete", "rotate"}

// maySuggest reports whether cmd, under its name or an alias, may be suggested for a word that the user
// has typed after parent. A destructive command must be the only likely meaning. For example, "sett" means
// set. But "zset" is about another type of value, and "det" may as well mean get as del.
func maySuggest(parent, cmd *cobra.Command, name, typed string) bool {
	typed = strings.ToLower(typed)
	if typed == name || !slices.Contains(destructive, cmd.Name()) {
		return true
	}
	if !strings.HasPrefix(typed, name[:1]) {
		return false
	}
	distance := typoDistance(typed, name)
	for _, other := range parent.Commands() {
		if other != cmd && typoDistance(typed, other.Name()) <= distance {
			return false
		}
	}
	if parent.HasParent() {
		return true
	}
	for other := range rediscommand.All() {
		if other != name && editDistance(typed, other) <= distance {
			return false
		}
	}
	return true
}

// FlagError rewrites a flag error so that it names the fix.
func FlagError(cmd *cobra.Command, err error) error {
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("--%s is %q: %w", e.GetFlag().Name, e.GetValue(), errors.Unwrap(e))
	}
	if e, ok := errors.AsType[*pflag.ValueRequiredError](err); ok && e.GetFlag().Name == "prefix" { // in etcdctl, it has no value
		return fmt.Errorf("%w: put the prefix after the flag, as in %s --prefix PREFIX", err, cmd.CommandPath())
	}
	missing, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	if args := cmd.Flags().Args(); cmd.RunE == nil && cmd.HasSubCommands() && len(args) > 0 {
		return NeedsCommand(cmd, args) // the flag belongs to the command that was meant
	}
	name, dashes := missing.GetSpecifiedName(), "--"
	if letters := missing.GetSpecifiedShortnames(); letters != "" { // as in -ttl
		name, _, _ = strings.Cut(letters, "=")
		dashes = "-"
		if cmd.Flags().Changed("help") && FlagHint(cmd, "h"+name) != "" {
			name = "h" + name // pflag has read the first letter of -http-addr as -h
		}
	}
	advice := cmp.Or(flagAdvice(cmd, name), similarFlags(cmd, name))
	equivalent := FlagHint(cmd, name)
	switch {
	case equivalent != "" && advice != "":
		return fmt.Errorf("unknown flag: %s%s: %s\nComing from etcdctl or Consul? %s", dashes, name, advice, equivalent)
	case equivalent != "":
		return fmt.Errorf("unknown flag: %s%s. %s", dashes, name, equivalent)
	case advice != "":
		return fmt.Errorf("%w: %s", err, advice)
	case cmd.Name() == "lock":
		return fmt.Errorf(`%w (put "--" before a command that has flags, as in kvctl lock NAME -- sh -c SCRIPT)`, err)
	case cmd.Use == cmd.Name(): // it has no arguments
		return fmt.Errorf("%w: see %s --help", err, cmd.CommandPath())
	default:
		return fmt.Errorf(`%w (put "--" before a key or value that begins with "-")`, err)
	}
}

// similarFlags suggests the flags of cmd that the user may have meant, or returns "".
func similarFlags(cmd *cobra.Command, typed string) string {
	best := closest{typed: typed}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			best.consider(f.Name, "--"+f.Name)
		}
	})
	if best.found == nil {
		return ""
	}
	return "did you mean " + best.String() + "?"
}

// commandWords are subcommands of kvctl and of similar tools, which people try after any command.
var commandWords = []string{
	"ls", "list", "show", "status", "info", "describe", "inspect", "get", "help", "version",
	"create", "add", "start", "run", "stop", "cancel", "pause", "resume", "continue", "wait", "watch",
	"check", "verify", "validate", "restore", "save", "load", "del", "delete", "rm", "remove", "prune",
}

// NotACommand is like then, but first refuses a path that was probably meant as a subcommand.
// A file or a directory that exists is always accepted.
func NotACommand(then cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || strings.ContainsAny(args[0], `/\.`) {
			return then(cmd, args)
		}
		word := args[0]
		if _, err := os.Stat(word); err == nil {
			return then(cmd, args)
		}
		for _, c := range cmd.Commands() {
			if editDistance(strings.ToLower(word), c.Name()) <= 1 {
				return fmt.Errorf("unknown command %q: did you mean %q? For a path of that name, write ./%s", word, c.CommandPath(), word)
			}
		}
		if slices.Contains(commandWords, strings.ToLower(word)) {
			return fmt.Errorf("%s has no command %q: the usage is %s. For a path of that name, write ./%s", cmd.CommandPath(), word, cmd.UseLine(), word)
		}
		return then(cmd, args)
	}
}

// closest collects the suggestions whose names are most like a word that the user has typed.
type closest struct {
	typed    string
	distance int
	found    []string
}

// consider adds the suggestion if the typed word is a beginning of the name, or has few typos.
func (c *closest) consider(name, suggestion string) {
	const lettersPerTypo = 3
	typed := strings.ToLower(c.typed)
	distance := typoDistance(typed, name)
	switch {
	case distance > max(1, len(typed)/lettersPerTypo), distance >= len(typed):
	case c.found == nil, distance < c.distance:
		c.distance = distance
		c.found = []string{suggestion}
	case distance == c.distance && !slices.Contains(c.found, suggestion):
		c.found = append(c.found, suggestion)
	}
}

func (c *closest) String() string { return strings.Join(c.found, " or ") }

// typoDistance is like [editDistance], but counts the beginning of a name as one typo.
func typoDistance(typed, name string) int {
	const minBeginning = 3
	distance := editDistance(typed, name)
	if len(typed) >= minBeginning && strings.HasPrefix(name, typed) {
		return min(distance, 1)
	}
	return distance
}

// editDistance counts the letters to add, drop, replace or swap with a neighbor to turn a into b.
func editDistance(a, b string) int {
	// d[i][j] is the distance between a[:i] and b[:j].
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			if i == 0 || j == 0 {
				d[i][j] = i + j
				continue
			}
			replace := d[i-1][j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			d[i][j] = min(replace, d[i-1][j]+1, d[i][j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
