package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) runCommand() *cobra.Command {
	var output string
	var lastFromInput bool
	cmd := &cobra.Command{
		Use:   "run [flags] NAME [ARGUMENT...]",
		Short: "Run a Redis command, such as HSET, LRANGE or PING, and print its reply",
		Long: `Run a Redis command and print its reply.

Commands that operate on keys are supported, as are EVAL, PING, ECHO, TIME, KEYS and PUBLISH.
Blocking commands return immediately. For other commands, the error suggests an alternative.

Put flags before NAME, because arguments after it can begin with a minus sign. Text output has
one line per list item, and quotes anything that is not plain text.`,
		Example: "  kvctl run HSET user:1 name Ann\n  kvctl run -o json LRANGE jobs 0 -1\n  kvctl run --stdin RPUSH photos < photo.jpg",
		Args: func(cmd *cobra.Command, args []string) error {
			if output != "text" && output != "json" {
				return fmt.Errorf("--output is %q: use text or json", output)
			}
			if len(args) == 0 {
				return errors.New("NAME is missing: specify a Redis command, as in kvctl run HGETALL user:1")
			}
			if err := refuseLateFlags(cmd, args); err != nil {
				return err
			}
			return k.checkFlagsOfOtherCommands(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if lastFromInput {
				last, err := k.readInput(cmd.Context(), api.MaxLargeCommandBytes)
				if err != nil {
					return fmt.Errorf("read the last argument from standard input: %w", err)
				}
				args = append(args, string(last))
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				for _, key := range deletedKeys(args) {
					if err := k.checkMisquoted(ctx, c, key); err != nil {
						return err
					}
				}
				reply, err := c.Command(ctx, args...)
				if err != nil {
					return err
				}
				if output == "json" {
					return k.PrintJSON(reply)
				}
				return k.printReply(reply)
			})
		},
	}
	cmd.Flags().SetInterspersed(false)
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: text, or json as returned by the HTTP API")
	cmd.Flags().BoolVar(&lastFromInput, "stdin", false, "read the last argument from standard input")
	return cmd
}

// deletedKeys returns the arguments of DEL and UNLINK, and nil for other commands.
func deletedKeys(command []string) []string {
	if strings.EqualFold(command[0], "DEL") || strings.EqualFold(command[0], "UNLINK") {
		return command[1:]
	}
	return nil
}

// refuseLateFlags returns an error for a flag among the arguments, because the command would store it as data.
func refuseLateFlags(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() == 0 {
		return nil
	}
	for _, arg := range args {
		word, _, _ := strings.Cut(arg, "=")
		name, isLong := strings.CutPrefix(word, "--")
		if word == "-o" || isLong && (name == "" || cmd.Flags().Lookup(name) != nil) {
			return fmt.Errorf(`%s comes after the name of the command: put flags before it, or begin with "--" to pass %[1]s as an argument`, word)
		}
	}
	return nil
}

// checkFlagsOfOtherCommands looks for arguments such as --dry-run and --ttl, which the user probably
// means as flags. Redis commands have no flags, so "DEL k --dry-run" would delete k. A deletion is
// refused. Other commands only get a notice, because such a word may be the user's data.
func (k *kvctl) checkFlagsOfOtherCommands(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() == 0 {
		return nil
	}
	name := strings.ToUpper(args[0])
	for _, arg := range args[1:] {
		word, _, _ := strings.Cut(arg, "=")
		flag, isLong := strings.CutPrefix(word, "--")
		if !isLong || len(session.CommandsWith(cmd.Root(), flag)) == 0 {
			continue
		}
		if len(deletedKeys(args)) > 0 {
			return fmt.Errorf(`%s takes only keys, and nothing was deleted: use kvctl del for %s, or begin with "--" if a key has that name`, name, word)
		}
		k.Notices.Printf(`%s is sent as an argument, because Redis commands have no flags; begin with "--" to hide this notice`, word)
		break
	}
	return nil
}

// printReply prints a line for each item of a list, and for each key of a map. Those may be names,
// unlike the values of a map and a reply of one string.
func (k *kvctl) printReply(reply api.Reply) error {
	out := new(strings.Builder)
	switch reply.Kind {
	case api.ReplyList:
		for _, item := range reply.Items {
			fmt.Fprintln(out, k.nameLine(item))
		}
	case api.ReplyMap:
		for pair := range slices.Chunk(reply.Items, 2) {
			fmt.Fprintln(out, k.nameLine(pair[0])+"\t"+replyLine(pair[1]))
		}
	default:
		fmt.Fprintln(out, replyLine(reply))
	}
	_, err := fmt.Fprint(k.Stdout, out)
	return err
}

// nameLine is like [replyLine], for a reply whose strings may be keys, fields or members.
func (k *kvctl) nameLine(reply api.Reply) string {
	cells := strings.Split(replyLine(reply), "\t") // a tab within a cell is escaped
	for i, cell := range cells {
		cells[i] = session.PrintableName(k.Stdout, cell)
	}
	return strings.Join(cells, "\t")
}

// replyLine returns all values in some replies, with tabs between them.
func replyLine(replies ...api.Reply) string {
	cells := make([]string, len(replies))
	for i, r := range replies {
		switch r.Kind {
		case api.ReplyNil:
			cells[i] = "(nil)"
		case api.ReplyError:
			cells[i] = "(error) " + column(r.Text)
		case api.ReplyList, api.ReplyMap:
			cells[i] = replyLine(r.Items...)
		default:
			cells[i] = column(r.Text)
		}
	}
	return strings.Join(cells, "\t")
}

// column quotes a text that is empty, would break its line or column, or looks quoted.
func column(text string) string {
	if text == "" || text[0] == '"' || !utf8.ValidString(text) || strings.ContainsFunc(text, session.IsControl) {
		return strconv.Quote(text)
	}
	return text
}
