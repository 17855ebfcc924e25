package main

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// eachCommand calls visit for all commands that do something, with the words of a valid command line.
func eachCommand(visit func(cmd *cobra.Command, name, arguments []string)) {
	required := map[string]string{"cluster set": "--min-in-sync=1", "partition move": "1 --primary=1", "partition verify": "1", "lock": "1 1"}
	k := &kvctl{session.New(noEnv, loopback.DialContext, nil, io.Discard, io.Discard)}
	for pending := k.rootCommand().Commands(); len(pending) > 0; {
		cmd := pending[0]
		pending = slices.Concat(pending[1:], cmd.Commands())
		if cmd.RunE == nil {
			continue
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "kvctl ")
		arguments, isSpecial := required[name]
		if !isSpecial {
			mandatory := strings.Count(cmd.Use, " ") - strings.Count(cmd.Use, "[")
			arguments = strings.Repeat("1 ", mandatory)
		}
		visit(cmd, strings.Fields(name), strings.Fields(arguments))
	}
}

func wantUsageError(t *testing.T, text string, args ...string) {
	t.Helper()
	if got := kvctlRun(t, "", args...); got.code != session.ExitUsage || !strings.Contains(got.stderr, text) {
		t.Errorf("%q: %+v, want a usage error with %q", args, got, text)
	}
}

func TestNoFlagIsIgnored(t *testing.T) {
	mayBeEmpty := map[string]string{
		"scan": "prefix start end", "count": "prefix start end", "largest": "prefix", "watch": "prefix cursor",
		"export": "prefix format", "import": "format encoding separator blanks expiring-fields",
	}
	eachCommand(func(cmd *cobra.Command, name, arguments []string) {
		cmd.InitDefaultHelpFlag() // it also adds the flags of the root
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			flag := "--" + f.Name
			rejects := func(text string, flags ...string) { wantUsageError(t, text, slices.Concat(name, flags, arguments)...) }
			if !slices.Contains(strings.Fields(mayBeEmpty[cmd.Name()]), f.Name) {
				rejects(flag, flag+"=")
			}
			if f.NoOptDefVal == "" {
				rejects(flag, flag, "--timeout=1s")
			}
			switch kind := f.Value.Type(); {
			case slices.Contains([]string{"stringSlice", "stringArray", "stringToInt"}, kind):
			case slices.Contains([]string{"timeout", "output", "verbose", "rate"}, f.Name):
			case kind == "bool":
				rejects(flag, flag, flag+"=false")
			case kind == "duration":
				rejects("only once", flag+"=1s", flag+"=2s")
			case cmd.Name() == "del" && f.Name != "if-version": // it takes no KEY with a range
				wantUsageError(t, "only once", "del", "--prefix=1", flag+"=1", flag+"=2")
			default:
				rejects(flag, flag+"=1", flag+"=2")
			}
		})
	})
}

func TestNoArgumentIsIgnored(t *testing.T) {
	eachCommand(func(cmd *cobra.Command, name, arguments []string) {
		if len(arguments) > 0 && cmd.Name() != "run" { // the node checks the name of a Redis command
			wantUsageError(t, "kvctl", slices.Concat(name, []string{""}, arguments[1:])...)
		}
		if !strings.Contains(cmd.Use, "...") {
			wantUsageError(t, "kvctl", slices.Concat(name, arguments, []string{"x", "y"})...)
		}
	})
}

func TestStreamsAndRemotePlacesAreNotTakenForLocalPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"-", "/dev/stdout", "/dev/stdin", "/dev/fd/63"} {
		wantUsageError(t, "names a stream", "backup", path)
		wantUsageError(t, "names a stream", "backup", "verify", path)
		wantUsageError(t, "names a stream", "restore", path)
	}
	for _, command := range []string{"backup", "restore", "export"} {
		for path, text := range map[string]string{"": "empty", " ": "empty", "gs://b/x": "URL", "s3:b": "URL", "me@host:x": "URL", "$OUT": "shell"} {
			wantUsageError(t, text, command, path)
		}
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the commands have created %v, %v", files, err)
	}
}
