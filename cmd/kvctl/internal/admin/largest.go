package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	defaultLargestKeys = 20
	maxLargestKeys     = 1000
)

// lengthCommands has the command that counts the elements of each type of collection.
var lengthCommands = map[string]string{
	api.TypeHash: "HLEN", api.TypeList: "LLEN", api.TypeSet: "SCARD", api.TypeSortedSet: "ZCARD", api.TypeStream: "XLEN",
}

func (k *kvctl) largestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "largest [PREFIX]",
		Short: "Show the largest keys",
		Long: `Show the largest keys across all databases, optionally filtered by prefix.

` + aboutSizes,
		Example: "  kvctl largest\n  kvctl largest --prefix queue: --db 1 --limit 5 -o json",
	}
	var prefix string
	session.TakePrefix(cmd, &prefix)
	o := session.OutputOf(cmd)
	limit := cmd.Flags().Int("limit", defaultLargestKeys, "number of keys to show")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 1 || *limit > maxLargestKeys {
			return fmt.Errorf("%w: --limit is %d: use 1 to %d", session.ErrUsage, *limit, maxLargestKeys)
		}
		c, err := k.NewClient(k.Timeout)
		if err != nil {
			return err
		}
		defer c.Close()
		top := &ranking{client: c, limit: *limit, Keys: []sizedKey{}}
		if err := k.measureKeys(cmd.Context(), c, prefix, top.add); err != nil {
			return err
		}
		if err := top.countElements(cmd.Context()); err != nil {
			return err
		}
		return k.Print(o, top, func() error { return top.print(k.Stdout) })
	}
	return cmd
}

// ranking has the largest of the keys that were measured so far. Its exported fields are the output in JSON.
type ranking struct {
	client *client.Client
	limit  int

	// Keys has at most limit keys, the largest first.
	Keys []sizedKey `json:"keys"`
	// TotalKeys and TotalBytes count all keys that were measured.
	TotalKeys  int   `json:"total_keys"`
	TotalBytes int64 `json:"total_bytes"`
}

// sizedKey is a key with its size. In JSON, its name is in Key if it is text, and otherwise in KeyBase64.
type sizedKey struct {
	name      string
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	Database  int     `json:"db"`
	Type      string  `json:"type"`
	// Elements is nil for a string, and for a key that has changed its type since it was measured.
	Elements *int64 `json:"elements,omitempty"`
	Bytes    int64  `json:"bytes"`
}

// add counts a key, and keeps it if it is among the largest so far.
func (r *ranking) add(measured measuredKey) {
	key := sizedKey{name: measured.name, Database: measured.database, Type: cmp.Or(measured.kind, api.TypeString), Bytes: measured.bytes}
	key.Key, key.KeyBase64 = api.Text([]byte(key.name))
	r.Keys = insertTop(r.Keys, key, r.limit, func(a, b sizedKey) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Database, b.Database), cmp.Compare(a.name, b.name))
	})
	r.TotalKeys++
	r.TotalBytes += key.Bytes
}

// countElements asks for the length of each collection in the ranking.
func (r *ranking) countElements(ctx context.Context) error {
	for i := range r.Keys {
		key := &r.Keys[i]
		command, isCollection := lengthCommands[key.Type]
		if !isCollection {
			continue
		}
		reply, err := r.client.Database(key.Database).Command(ctx, command, key.name)
		if api.IsWrongType(err) {
			continue
		}
		if err != nil {
			return err
		}
		length, err := reply.Int()
		if err != nil {
			return err
		}
		key.Elements = &length
	}
	return nil
}

func (r *ranking) print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(tw, "%s with about %s\n", session.CountOf(r.TotalKeys, "key"), size(float64(r.TotalBytes)))
	if len(r.Keys) > 0 {
		fmt.Fprintln(tw, "\nSIZE\tTYPE\tELEMENTS\tDB\tKEY")
	}
	for _, key := range r.Keys {
		elements := "-"
		if key.Elements != nil {
			elements = strconv.FormatInt(*key.Elements, 10)
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%d\t%s\n", size(float64(key.Bytes)), key.Type, elements, key.Database, session.PrintableName(w, keyCell(key.name, false)))
	}
	return tw.Flush()
}
