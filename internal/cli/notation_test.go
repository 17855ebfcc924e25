package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func sampleFlags() *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.Int64("int", 0, "")
	f.Uint64("uint", 1, "")
	f.Int64("size", 0, "")
	f.Float64("float", 0, "")
	f.Bool("bool", false, "")
	f.Duration("duration", 0, "")
	return f
}

func TestAcceptedNotations(t *testing.T) {
	flags := sampleFlags()
	UseNotation(flags, "size")
	for name, cases := range map[string]map[string]string{
		"int": {
			"010": "10", "08": "8", "-010": "-10", " +3 ": "3", "3.0": "3", "3,00": "3", "1_000": "1000", "0_10": "10", "1\u00a0000": "1000",
			"1'000": "1000", "1,000,000": "1000000", "1.000.000": "1000000", "0x1e": "30", "0o10": "8", "0b11": "3",
		},
		"uint": {"18446744073709551615": "18446744073709551615"},
		"size": {
			"010": "10", "-1": "-1", "0B": "0", "0x1B": "27", "7 bytes": "7", "2KiB": "2048", "2ki": "2048", "32 MB": "32000000", "32mb": "32000000",
			"1.5GiB": "1610612736", "1,5 kB": "1500", "0.125KiB": "128", "1.0 MiB/s": "1048576", "0.0001KB": "1", "1TB": "1000000000000",
		},
		"float":    {"0,5": "0.5", "1e3": "1000", "1.000": "1", "10 000": "10000"},
		"bool":     {"YES": "true", "On": "true", "tRue": "true", "1": "true", "no": "false", " OFF ": "false", "F": "false"},
		"duration": {"1 m 30 s": "1m30s", "0": "0s"},
	} {
		for text, want := range cases {
			if err := flags.Set(name, text); err != nil || flags.Lookup(name).Value.String() != want {
				t.Errorf("%s %q is %s, %v, want %s", name, text, flags.Lookup(name).Value, err, want)
			}
		}
	}
}

func TestRefusedNotations(t *testing.T) {
	flags := sampleFlags()
	UseNotation(flags, "size")
	for name, cases := range map[string]map[string]string{
		"int": {
			"1,000": "1000 for thousands, or 1 for", "20.000": "20000 for thousands, or 20 for", "2.5": "whole", "1 2": "whole", "4/2": "whole",
			"": "whole", "1KiB": "whole", "0b1e3": "whole", "9223372036854775808": "range",
		},
		"uint":     {"-1": "range"},
		"size":     {"32M": "32MiB", "32Mb": "ambiguous", "1,024MiB": "1.0240", "1.5": "bytes", "MiB": "bytes", "8Mbit": "bytes", "9999999TiB": "range"},
		"float":    {"1,000": "ambiguous", "half": "number"},
		"bool":     {"": "yes or no", "2": "yes or no"},
		"duration": {"5": "like 1s", "1 0s": "like 1s"},
	} {
		for text, want := range cases {
			if err := flags.Lookup(name).Value.Set(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %q: %v, want %q", name, text, err, want)
			}
		}
	}
	if n, err := ParseSize[int64]("9999999TiB"); err == nil {
		t.Errorf("a size overflows to %d", n)
	}
}

func TestApplyAllReachesSubcommandsAndKeepsTheHelp(t *testing.T) {
	root, sub := &cobra.Command{}, &cobra.Command{}
	root.AddCommand(sub)
	sub.Flags().AddFlagSet(sampleFlags())
	UseNotationInAll(root)
	if got, want := sub.Flags().FlagUsages(), sampleFlags().FlagUsages(); got != want {
		t.Errorf("the help is\n%swant\n%s", got, want)
	}
	if err := sub.ParseFlags([]string{"--bool", "--int", "08"}); err != nil {
		t.Error(err)
	}
}

func TestPaths(t *testing.T) {
	for _, path := range []string{
		"gs://b/x", " S3://b", "s3:/b", "s3:b", "s3//b", `s3:\\b`, "file:///x", "10.0.0.1:/x", "me@host:x", "me@10.0.0.1:2026",
		"~", "~me/x", "$HOME/x", "/data/${NODE_ID}",
	} {
		if CheckPath(path) == nil {
			t.Errorf("%q is accepted", path)
		}
	}
	for _, path := range []string{"./gs://b/x", "./~", "/mnt/a:/b", "s3/b", "backup-12:00", "db@2026-01-31T12:00", "a~", "a$b"} {
		if err := CheckPath(path); err != nil {
			t.Errorf("%q: %v", path, err)
		}
	}
}
