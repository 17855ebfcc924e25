package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Exit codes. exitUsage means that the operator has to fix a setting, or the
// directory that it names.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2
)

// usageError is a mistake in flags or environment.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

// run runs the program and returns its exit code. Tests call it instead of main.
func run(ctx context.Context, args []string, env environment, stdout, stderr io.Writer) int {
	out := newOutputs(stdout, stderr)
	root := newCommand(args, env, out)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	out.finish(err)
	if err == nil {
		return exitOK
	}
	if errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EADDRNOTAVAIL) {
		return exitError // a restart may help, for example when the network is up after a reboot
	}
	if errors.As(err, new(usageError)) {
		return exitUsage
	}
	for _, wrong := range []error{clusterkit.ErrOptions, clusterkit.ErrNoCluster, clusterkit.ErrDataDir, clusterkit.ErrJoinRefused} {
		if errors.Is(err, wrong) {
			return exitUsage
		}
	}
	return exitError
}

func newCommand(args []string, env environment, out *outputs) *cobra.Command {
	cfg, from := new(config), sources{}
	// commandLineError lets a node report a bad command line in the format of its log.
	commandLineError := func(cmd *cobra.Command, err error) error {
		if err != nil && !cmd.HasParent() {
			partial, _, _ := readConfig(args, env)
			out.format = partial.LogFormat
		}
		return err
	}
	root := &cobra.Command{
		Use:     "kvnode",
		Short:   "Run one node of the distributed key-value service",
		Long:    "Run one node of the distributed key-value service.\nWithout settings, it starts a single-node cluster on loopback, which grows to three replicas as nodes join.\nSIGTERM or Ctrl-C shuts it down gracefully.\n\nEach flag can also be set as an environment variable, or in the configuration file: --node-id is NODE_ID.\nFlags override environment variables, which override the file.\nFlags and variables are literal. A variable that seems to have a comment or quotes is rejected.\n" + reloadHelp(),
		Version: fmt.Sprintf("%s, protocol version %d", diagnostic.Version(), protocol.Latest),
		Args: func(cmd *cobra.Command, words []string) error {
			return commandLineError(cmd, noArgs(cmd, words))
		},
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) (err error) {
			from, err = fill(cfg, cmd.Flags(), env)
			if !cmd.HasParent() {
				out.format = cfg.LogFormat
			}
			return err
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			restore := out.captureStandardLog()
			defer restore()
			return runNode(cmd.Context(), &reloader{args: args, env: env, cfg: cfg, flags: cmd.Flags()}, out)
		},
	}
	cfg.register(root.PersistentFlags())
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
			return commandLineError(cmd, notValid(e.GetFlag(), e.GetValue(), e))
		}
		return commandLineError(cmd, usageError{err})
	})
	root.AddCommand(&cobra.Command{
		Use:   "healthcheck",
		Short: "Check the liveness of the node at HTTP_ADDR; exit code 0 means alive",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return healthcheck(cmd.Context(), cfg)
		},
	})
	root.AddCommand(&cobra.Command{
		Use:   "config",
		Short: "Print and validate the effective configuration",
		Long:  "Print each setting with its source, and validate the configuration as a startup would.\nThe command writes nothing, and works while the node runs.\n\n" + reloadHelp(),
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := from.print(cmd.OutOrStdout(), root.PersistentFlags()); err != nil {
				return err
			}
			err := cfg.check(cmd.Flags().Changed)
			for _, warning := range append(cfg.warnings(false), cfg.certificateWarnings()...) {
				fmt.Fprintln(cmd.ErrOrStderr(), "kvnode: warning:", warning)
			}
			return err
		},
	})
	root.AddCommand(newJoinCommand(cfg), newForkCommand(), newRecoverCommand(cfg, env))
	return root
}

func noArgs(cmd *cobra.Command, args []string) error {
	if err := cobra.NoArgs(cmd, args); err != nil {
		if _, notBool := cli.ParseBool(args[0]); notBool == nil {
			err = fmt.Errorf("%w: a boolean flag takes its value after =, as in --bootstrap=%s", err, args[0])
		}
		return usageError{err}
	}
	return nil
}

// settings maps the fields of the library to the names of the settings, and its methods to commands.
var settings = map[string]string{
	"Config.ClusterName": "CLUSTER_NAME", "Config.PartitionCount": "PARTITION_COUNT",
	"Config.ReplicationFactor": "REPLICATION_FACTOR", "Config.MinInSync": "MIN_IN_SYNC",
	"Config.LeaseDuration": "LEASE_DURATION", "BootstrapPartitionCount": "BOOTSTRAP_PARTITION_COUNT",
	"NodeID": "NODE_ID", "NodeName": "NODE_NAME", "HTTPAddr": "HTTP_ADDR", "RaftAddr": "RAFT_ADDR",
	"JoinAddr": "JOIN_ADDR", "DataDir": "DATA_DIR", "AdvertiseAddr": "ADVERTISE_ADDR", "Bootstrap": "BOOTSTRAP", "Services": "RESP_ADDR", "Token": "JOIN_TOKEN", "Zone": "ZONE", "Weight": "WEIGHT",
	"HostNames": "HOST_NAMES", "RedisAddr": "RESP_ADDR", "RedisAdvertiseAddr": "RESP_ADVERTISE_ADDR", "NotifyKeyspaceEvents": "NOTIFY_KEYSPACE_EVENTS",
	"SetReplicationFactor": "kvctl cluster set --replication-factor", "SetMinInSync": "kvctl cluster set --min-in-sync", "SetWeight": "kvctl node weight",
}

// fieldOrQuoted matches the name of a field, or a quoted string. Quoted strings are
// values of the operator and must not be translated.
var fieldOrQuoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b(?:Config\.)?[A-Z][A-Za-z]+\b`)

// inSettingNames replaces the library's field names in a message by setting names.
func inSettingNames(message string) string {
	return fieldOrQuoted.ReplaceAllStringFunc(message, func(word string) string {
		if name, ok := settings[word]; ok {
			return name
		}
		return word
	})
}
