//go:build compat

package compat

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

const kvnode = "cmd/kvnode"

var programs = []string{kvnode, "cmd/kvctl", "loadtest"}

// flag is a flag of a command, with a value of its type.
type flag struct{ short, name, value string }

var flagLine = regexp.MustCompile(`(?m)^  (?:(-\w),|   ) --([\w-]+)(?: (\w+))?`)

// samples has a value for each type of flag that does not take a whole number.
var samples = map[string]string{
	"": "", "duration": "1s", "float": "0.5", "format": "json", "string": "text", "strings": "a,b", "stringToInt": "a=1",
	"when": "spare",
}

// flagsIn returns the flags in the help of a command. A boolean flag has no value.
func flagsIn(help string) (flags []flag) {
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		value, ok := samples[m[3]]
		switch {
		case m[2] == "log-level": // the first release shows no type for it
			value = "warn"
		case m[2] == "db", m[2] == "databases":
			value = "15"
		case !ok:
			value = "100"
		}
		flags = append(flags, flag{short: m[1], name: m[2], value: value})
	}
	return flags
}

func TestCompatCommandsAndFlags(t *testing.T) {
	forEach(t, release.All, func(t *testing.T, commit string) {
		for _, program := range programs {
			checked := requireCommand(t, release.Build(t, commit, program), gobuild.Program(t, program), nil)
			requireAtLeast(t, "flags of "+program, checked, 50)
		}
	})
}

// requireCommand checks that today's program accepts a command of the old one with all
// its aliases, flags and subcommands. It returns the number of flags. Every call has
// --help, so the program parses the flags but does not execute the command.
func requireCommand(t *testing.T, old, today string, command []string) int {
	t.Helper()
	help := output(t, isolated(t, old, slices.Concat(command, []string{"--help"})...))
	name := strings.Join(slices.Concat([]string{filepath.Base(old)}, command), " ")
	flags, args := flagsIn(help), []string{"--help"}
	for _, f := range flags {
		args = append(args, strings.Fields("--"+f.name+" "+f.value)...)
		if f.short != "" {
			args = append(args, strings.Fields(f.short+" "+f.value)...)
		}
	}
	spellings := [][]string{command}
	for _, aliases := range find(`^Aliases:\n  [\w-]+, (.*)`, help) {
		for alias := range strings.SplitSeq(aliases, ", ") {
			spellings = append(spellings, slices.Concat(command[:len(command)-1], []string{alias}))
		}
	}
	for _, words := range spellings {
		out, err := isolated(t, today, slices.Concat(words, args)...).CombinedOutput()
		if err != nil {
			t.Errorf("%q no longer accepts its flags: %s", name, out)
		} else if find(`^Usage:\n  (`+name+`)\s`, string(out)) == nil {
			t.Errorf("command %v of %s is gone", words, filepath.Base(old))
		}
	}
	checked := len(flags)
	_, usage, _ := strings.Cut(help, " [command]\n")
	for _, sub := range find(`^  ([a-z][\w-]*) +[A-Z]`, usage) {
		checked += requireCommand(t, old, today, slices.Concat(command, []string{sub}))
	}
	return checked
}

// Each flag of kvnode is also a setting, in the environment and in the settings file.
func TestCompatSettings(t *testing.T) {
	forEach(t, release.Since(1), func(t *testing.T, commit string) {
		old := release.Build(t, commit, kvnode)
		settings := []string{"JOIN_TOKEN=text"} // the only setting without a flag
		for _, f := range flagsIn(output(t, isolated(t, old, "--help"))) {
			if !slices.Contains([]string{"help", "version", "config-file"}, f.name) {
				settings = append(settings, strings.ToUpper(strings.ReplaceAll(f.name, "-", "_"))+"="+cmp.Or(f.value, "true"))
			}
		}
		file := filepath.Join(t.TempDir(), "settings")
		must(t, os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o600))
		for _, env := range [][]string{settings, {"CONFIG_FILE=" + file}} {
			requireKept(t, "setting", settingsRead(t, old, env), settingsRead(t, gobuild.Program(t, kvnode), env), 30)
		}
	})
}

// settingsRead returns the name, the value and the source of each setting that kvnode has read.
func settingsRead(t *testing.T, binary string, env []string) (settings []string) {
	t.Helper()
	cmd := isolated(t, binary, "config")
	cmd.Env = append(cmd.Env, env...)
	table, _ := cmd.Output() // no node could start with these samples, but the table lists them
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) == 3 && f[0] != "SETTING" && f[2] != "default" {
			settings = append(settings, f[0]+"="+f[1]+" from "+f[2])
		}
	}
	return settings
}

// kvctl and loadtest cannot list the variables that they read, so this test reads their source.
func TestCompatVariablesOfTools(t *testing.T) {
	forEach(t, release.All, func(t *testing.T, commit string) {
		for _, tool := range []string{"cmd/kvctl", "loadtest"} {
			old := variablesIn(t, filepath.Join(release.Source(t, commit), tool))
			shared := variablesIn(t, filepath.Join(checkout, "internal/cli/connect"))
			requireKept(t, tool+" variable", old, append(shared, variablesIn(t, filepath.Join(checkout, tool))...), 1)
		}
	})
}

// variablesIn returns the variables that the code in a directory reads, without its tests and their programs.
func variablesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Base(path) == "testdata" {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go") {
			names = append(names, find(`(?:etenv\(|variable\(|Var += )"([A-Z_]+)"`, readFile(t, path))...)
		}
		return err
	}))
	return names
}
