package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// lateWatch is the delay from which on kvctl says when a watch has begun.
const lateWatch = time.Second

func (k *kvctl) watchCommand() *cobra.Command {
	var cursor, output string
	cmd := &cobra.Command{
		Use:   "watch [PREFIX]",
		Short: "Print the changes of all keys with a prefix until interrupted",
		Args:  optional("PREFIX"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if output != "text" && output != "json" {
				return usage(fmt.Errorf("--output is %q: use text or json", output))
			}
			c, err := k.newClient(k.timeout)
			if err != nil {
				return err
			}
			defer c.Close()
			prefix := ""
			if len(args) > 0 {
				prefix = args[0]
			}
			start, begun := time.Now(), cursor != ""
			for event, err := range c.Watch(cmd.Context(), prefix, cursor) {
				if errors.Is(err, context.Canceled) {
					return nil // interrupted by the user
				}
				if err != nil {
					return err
				}
				if waited := time.Since(start); !begun && waited > lateWatch {
					fmt.Fprintf(k.stderr, "kvctl: the watch has begun after %v: earlier changes may be missing\n", waited.Round(time.Second))
				}
				begun = true
				if output == "json" {
					if err := k.printEvent(event); err != nil {
						return err
					}
					continue
				}
				for _, change := range event.Changes {
					if change.Deleted {
						fmt.Fprintf(k.stdout, "deleted %q\n", change.Key)
					} else {
						fmt.Fprintf(k.stdout, "set %q to %q\n", change.Key, change.Data)
					}
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&cursor, "cursor", "", "continue after the event with this cursor")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "text, or json for one event with its cursor in each line")
	return cmd
}

func (k *kvctl) printEvent(event client.Event) error {
	line := struct {
		Changes []api.Change `json:"changes"`
		Cursor  string       `json:"cursor"`
	}{make([]api.Change, len(event.Changes)), event.Cursor}
	for i, c := range event.Changes {
		line.Changes[i] = api.Change{Key: []byte(c.Key), Value: c.Data, Deleted: c.Deleted, Version: c.Version, TTL: c.TTL.Milliseconds()}
	}
	encoded, err := api.Marshal(line)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(k.stdout, "%s\n", encoded)
	return err
}
