package main

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// completionTimeout is how long the shell waits for names from the cluster.
const completionTimeout = 700 * time.Millisecond

// flagChoices are the values of flags. An entry with the name of the command comes first.
var flagChoices = map[string][]string{
	"--output":          {"table", "json"},
	"get --output":      {"raw", "json"},
	"scan --output":     {"keys", "types", "json"},
	"run --output":      {"text", "json"},
	"watch --output":    {"text", "json"},
	"import --format":   {"jsonl", "csv", "etcd"},
	"export --format":   {"jsonl", "csv"},
	"--base64":          {"decode", "keep"},
	"--blanks":          {"keep", "trim"},
	"--expiring-fields": {"keep", "drop"},
	"--for":             {"healthy", "balanced"},
	"--role":            {string(api.RoleReadOnly), string(api.RoleReadWrite), string(api.RoleOperator), string(api.RoleAdmin)},
}

// nodeFlags are the flags that name nodes.
var nodeFlags = []string{"from", "to", "primary", "drain", "remove", "weight"}

// addCompletion adds the command "completion", and says what the shell offers for all others.
func (k *kvctl) addCompletion(root *cobra.Command) {
	k.complete(root)
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		if cmd.Name() == "completion" { // cobra would answer a mistyped shell with the help
			cmd.Args = cobra.ArbitraryArgs
			cmd.RunE = helpOrSuggestion
		}
	}
}

func helpOrSuggestion(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	return session.Usage(session.NeedsCommand(cmd, args))
}

// complete sets the completions of a command and all below it. The usage line says what the first
// argument is.
func (k *kvctl) complete(cmd *cobra.Command) {
	nodes := func(ctx context.Context) []string { return k.listIDs(ctx, "nodes") }
	partitions := func(ctx context.Context) []string { return k.listIDs(ctx, "partitions") }
	switch _, arguments, _ := strings.Cut(cmd.Use, " "); {
	case cmd.Name() == "run":
		cmd.ValidArgsFunction = firstArgument(offerRedisCommands)
	case strings.HasPrefix(arguments, "NODE"):
		cmd.ValidArgsFunction = firstArgument(offer(nodes))
	case strings.HasPrefix(arguments, "PARTITION"):
		cmd.ValidArgsFunction = firstArgument(offer(partitions))
	case strings.Contains(arguments, "FILE"), strings.Contains(arguments, "DIRECTORY"), strings.Contains(arguments, "COMMAND"):
		// The shell offers files.
	default:
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		choices, found := flagChoices[cmd.Name()+" --"+f.Name]
		if !found {
			choices = flagChoices["--"+f.Name]
		}
		values := func(context.Context) []string { return choices }
		if slices.Contains(nodeFlags, f.Name) && cmd.Parent().Name() == "partition" {
			values = nodes
		}
		_ = cmd.RegisterFlagCompletionFunc(f.Name, offer(values)) // the flag exists, and has no function yet
	})
	for _, sub := range cmd.Commands() {
		k.complete(sub)
	}
}

// offer completes a word, or the last item of a list with commas.
func offer(values func(context.Context) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		earlier := typed[:strings.LastIndex(typed, ",")+1]
		var offered []cobra.Completion
		for _, value := range values(cmd.Context()) {
			if strings.HasPrefix(earlier+value, typed) && !slices.Contains(strings.Split(earlier, ","), value) {
				offered = append(offered, earlier+value)
			}
		}
		return offered, cobra.ShellCompDirectiveNoFileComp
	}
}

// offerRedisCommands completes the name of a Redis command, in the case in which the user has begun it.
func offerRedisCommands(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var offered []cobra.Completion
	for _, name := range rediscommand.Runnable() {
		if typed == strings.ToUpper(typed) {
			name = strings.ToUpper(name)
		}
		if strings.HasPrefix(name, typed) {
			offered = append(offered, name)
		}
	}
	return offered, cobra.ShellCompDirectiveNoFileComp
}

// firstArgument offers nothing for later arguments.
func firstArgument(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

// listIDs returns the IDs of all "nodes" or "partitions" from the first endpoint that answers.
// It reports no errors, because they would land in the line that the user is typing.
func (k *kvctl) listIDs(ctx context.Context, kind string) []string {
	k.Stderr = io.Discard
	k.Timeout = completionTimeout
	var ids []string
	_ = k.AsAdmin(ctx, func(ctx context.Context, a *session.Admin) error {
		ctx, cancel := context.WithTimeout(ctx, completionTimeout)
		defer cancel()
		var first sync.Once
		var asking sync.WaitGroup
		for _, addr := range a.Endpoints() {
			asking.Go(func() {
				if found, err := idsAt(ctx, a, addr, kind); err == nil {
					first.Do(func() { ids = found })
					cancel()
				}
			})
		}
		asking.Wait()
		return nil
	})
	slices.SortFunc(ids, session.CompareIDs)
	return ids
}

// idsAt asks one node for the IDs of all "nodes" or "partitions".
func idsAt(ctx context.Context, a *session.Admin, addr, kind string) ([]string, error) {
	type item struct {
		ID string `json:"id"`
	}
	var answer struct {
		Nodes      []item `json:"nodes"`
		Partitions []item `json:"partitions"`
	}
	if _, err := a.Ask(ctx, addr, http.MethodGet, "/"+kind, nil, &answer); err != nil {
		return nil, err
	}
	var ids []string
	for _, found := range slices.Concat(answer.Nodes, answer.Partitions) {
		if !strings.ContainsFunc(found.ID, session.IsControl) {
			ids = append(ids, found.ID)
		}
	}
	return ids, nil
}
