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
	required := map[string]string{"quarantine dismiss": "--all --yes", "cluster set": "--min-in-sync=1", "partition move": "1 --primary=1", "partition verify": "1", "lock": "1 1", "disconnect": "192.0.2.1"}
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

func TestNoFlagIsTakenForAValue(t *testing.T) {
	eachCommand(func(cmd *cobra.Command, name, arguments []string) {
		cmd.InitDefaultHelpFlag() // it also adds the flags of the root
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.NoOptDefVal == "" {
				flag := "--" + f.Name
				wantUsageError(t, flag, slices.Concat(name, []string{flag, "--timeout=1s"}, arguments)...)
			}
		})
	})
}

func TestOnlyFlagsThatSelectKeysCannotBeOverridden(t *testing.T) {
	eachCommand(func(cmd *cobra.Command, name, arguments []string) {
		cmd.InitDefaultHelpFlag()
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			line := slices.Concat(name, []string{"--" + f.Name + "=1", "--" + f.Name + "=0"}, arguments)
			selectsKeys := slices.Contains([]string{"prefix", "start", "end"}, f.Name) && name[0] != "user"
			if err := session.CheckFlags(cmd, line); (err != nil) != selectsKeys {
				t.Errorf("%q: %v", line, err)
			}
		})
	})
}

func TestAnEmptyFlagLiftsNoRestriction(t *testing.T) {
	for _, line := range []string{
		"set k v --if-version=", "del k --if-version=", "set k v --if-version=1.1 --if-version=",
		"user create ann --role=", "user create ann --prefix=a --prefix=",
	} {
		wantUsageError(t, "is empty", strings.Fields(line)...)
	}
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
	for _, command := range []string{"backup", "restore"} {
		for path, text := range map[string]string{"": "empty", " ": "empty", "gs://b/x": "URL", "s3:b": "URL", "me@host:x": "URL", "$OUT": "shell"} {
			wantUsageError(t, text, command, path)
		}
	}
	for _, path := range []string{"gs://b/x", "s3:b", "me@host:x"} {
		wantUsageError(t, "URL", "export", path)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the commands have created %v, %v", files, err)
	}
}
