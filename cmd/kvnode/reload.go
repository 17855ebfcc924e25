package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// reloadable are the settings that can change while the node runs. The limits of copies are not
// among them, because kvctl migration throttle changes these for all nodes at once.
var reloadable = []string{"LOG_LEVEL", "SLOW_REQUEST", "CLEANUP_KEYS_PER_SECOND"}

// reloader applies changes of the file CONFIG_FILE to a running node.
type reloader struct {
	args []string
	env  environment
	// cfg has the settings in force. flags are its fields.
	cfg   *config
	flags *pflag.FlagSet
	level slog.LevelVar
	// reported has the settings for debug bundles.
	reported *diagnostic.Settings
}

// follow reloads the settings after each signal, until the context ends.
func (r *reloader) follow(ctx context.Context, signals <-chan os.Signal, node *kvstore.Node, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			if err := r.reload(node, log); err != nil {
				log.Error("the settings cannot be used, so none has changed", "error", inSettingNames(err.Error()))
			}
		}
	}
}

// reload reads all settings again. It applies those that are reloadable, and warns about the
// others. After an error, all settings are as before.
func (r *reloader) reload(node *kvstore.Node, log *slog.Logger) error {
	if r.cfg.ConfigFile == "" {
		return fmt.Errorf("CONFIG_FILE is missing: only settings in a file can change while the node runs")
	}
	next, flags, err := readConfig(r.args, r.env)
	if err != nil {
		return err
	}
	if err := next.validate(flags.Changed); err != nil {
		return err
	}

	r.level.Set(min(r.cfg.LogLevel, next.LogLevel)) // one of the two shows the messages below
	changes := 0
	flags.VisitAll(func(f *pflag.Flag) {
		name, old := settingName(f.Name), r.flags.Lookup(f.Name).Value
		switch from, to := old.String(), f.Value.String(); {
		case from == to:
			return
		case slices.Contains(reloadable, name):
			log.Info("setting changed", "setting", name, "from", from, "to", to)
			_ = old.Set(to) // it was valid in the other set of flags
		default:
			log.Warn("setting not changed: the node reads it only when it starts", "setting", name, "from", from, "to", to)
		}
		changes++
	})
	// followToken applies changes of a token that is in a file of its own.
	if next.JoinTokenFile == "" && next.control.Token != r.cfg.control.Token {
		log.Warn("setting not changed: the node reads it only when it starts; use JOIN_TOKEN_FILE to change the token of a running node", "setting", tokenSetting)
		changes++
	}
	if changes == 0 {
		log.Info("no setting has changed; flags and environment variables override the file", "file", r.cfg.ConfigFile)
	}
	r.level.Set(r.cfg.LogLevel)
	r.report()
	node.SetSlowRequest(r.cfg.store.SlowRequest)
	node.SetCleanupRate(r.cfg.store.CleanupKeysPerSecond)
	return nil
}

// reloadHelp describes how to change settings of a running node.
func reloadHelp() string {
	last := len(reloadable) - 1
	return fmt.Sprintf("%s and %s can be reloaded without a restart: edit the configuration file and send SIGHUP.", strings.Join(reloadable[:last], ", "), reloadable[last])
}
