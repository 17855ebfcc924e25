package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
)

// followFlags are the flags of a continuous backup.
type followFlags struct {
	enabled                     bool
	interval, fullEvery, retain time.Duration
}

func (f *followFlags) register(flags *pflag.FlagSet) {
	flags.BoolVar(&f.enabled, "follow", false, "keep the backup current until stopped, so that restore --until can return to any moment")
	flags.DurationVar(&f.interval, "interval", 5*time.Second, "with --follow, time between two cuts, from 1s to 1m")
	flags.DurationVar(&f.fullEvery, "full-every", 24*time.Hour, "with --follow, time between two full backups")
	flags.DurationVar(&f.retain, "retain", 0, "with --follow, how long each moment stays restorable (default: as before, or 7d for a new backup)")
}

func (f *followFlags) check(flags *pflag.FlagSet) error {
	for _, name := range []string{"interval", "full-every", "retain"} {
		if flags.Changed(name) && !f.enabled {
			return fmt.Errorf("--%s is for a continuous backup: add --follow", name)
		}
	}
	switch {
	case !f.enabled:
		return nil
	case flags.Changed("continue"):
		return errors.New("--follow always continues its backup: omit --continue")
	case flags.Changed("split-transactions"):
		return errors.New("--follow needs cuts: omit --split-transactions")
	case f.interval < archive.MinInterval || f.interval > archive.MaxInterval:
		return fmt.Errorf("--interval is %v: use 1s to 1m", f.interval)
	case f.fullEvery < f.interval:
		return fmt.Errorf("--full-every is %v: use at least the --interval, such as 24h", f.fullEvery)
	case flags.Changed("retain") && f.retain < f.interval:
		return fmt.Errorf("--retain is %v: use at least the --interval, such as 7d", f.retain)
	default:
		return nil
	}
}

func (f *followFlags) options(bytesPerSecond int64, users bool) archive.KeepOptions {
	return archive.KeepOptions{Interval: f.interval, FullEvery: f.fullEvery, Retention: f.retain, BytesPerSecond: bytesPerSecond, Users: users}
}

// followBackup runs backup --follow. It keeps its CPU priority even with a rate, because it must keep up with the logs.
func (k *kvctl) followBackup(ctx context.Context, to archive.Destination, o archive.KeepOptions) error {
	o.Warn = k.Environment().Warn
	o.Report = func(message string) { fmt.Fprintln(k.Stdout, message) }
	return k.withBackup(ctx, func(c archive.Cluster) error { return archive.Keep(ctx, c, to, o) })
}
