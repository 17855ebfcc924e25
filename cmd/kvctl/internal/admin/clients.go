package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) disconnectCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "disconnect [ADDRESS]",
		Short: "Close the connections of a client on all nodes",
		Long: `Close the connections of a client on all nodes, in all APIs. kvctl busy lists the most expensive clients.

ADDRESS is an IP address, or IP:PORT for one connection. A connection must match everything that you give.
Its writes in progress may still be applied. Most clients reconnect: to keep one out, stop it, or delete
its user with kvctl user delete.`,
		Example: "  kvctl disconnect 10.0.0.7:53422\n  kvctl disconnect 10.0.0.7 --name etl\n  kvctl disconnect --user reports",
		Args:    cobra.ArbitraryArgs,
	}
	o := session.OutputOf(cmd)
	cmd.Flags().String(kvwire.QueryUser, "", "close only the connections of this user")
	cmd.Flags().String(kvwire.QueryName, "", "close only the connections with this name, as kvctl busy shows it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		filter, err := clientFilter(cmd, args)
		if err != nil {
			return err
		}
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			var closed api.ClosedClients
			a.SkipSilent(ctx)
			if _, err := a.Call(ctx, http.MethodDelete, kvwire.PathClients+"?"+filter.Encode(), nil, &closed); err != nil {
				return err
			}
			err := k.Print(o, closed, func() error {
				_, err := fmt.Fprintf(k.Stdout, "Connections closed: %d\n", closed.Connections)
				return err
			})
			if err != nil {
				return err
			}
			return checkClosed(k.Stderr, closed)
		})
	}
	return cmd
}

// clientFilter returns the query that selects the connections.
func clientFilter(cmd *cobra.Command, args []string) (url.Values, error) {
	if len(args) > 1 {
		return nil, fmt.Errorf("%w: there are %d addresses: give one at a time", session.ErrUsage, len(args))
	}
	filter := url.Values{}
	if len(args) == 1 {
		filter.Set(kvwire.QueryAddress, args[0])
	}
	for _, name := range []string{kvwire.QueryUser, kvwire.QueryName} {
		if flag := cmd.Flags().Lookup(name); flag.Changed {
			filter.Set(name, flag.Value.String())
		}
	}
	for name := range filter {
		if filter.Get(name) == "" {
			return nil, fmt.Errorf("%w: the %s is empty: give a value, or leave it out", session.ErrUsage, name)
		}
	}
	if len(filter) == 0 {
		return nil, fmt.Errorf("%w: give the client's address, --user or --name: see kvctl busy", session.ErrUsage)
	}
	return filter, nil
}

// checkClosed returns an error if the client may still be connected, or was not found. A node that is down serves
// no client, so it only gets a note.
func checkClosed(notes io.Writer, closed api.ClosedClients) error {
	for _, missing := range closed.Missing {
		fmt.Fprintf(notes, "The connections to %s were not closed: %s.\n", missing.Node, missing.Reason)
	}
	mayServe := func(missing api.MissingNode) bool { return missing.Reason != api.ReasonDown }
	switch {
	case slices.ContainsFunc(closed.Missing, mayServe):
		return errors.New("the client may still be connected to some nodes")
	case closed.Connections == 0:
		return api.Errorf(api.CodeNotFound, "no open connection matches: compare with kvctl busy, which also counts closed connections")
	default:
		return nil
	}
}

// printScanned prints the rate of the scans, which do not count as reads.
func printScanned(w io.Writer, clients []api.BusyClient) {
	scanned := 0.0
	for _, c := range clients {
		scanned += c.Scanned
	}
	if scanned > 0 {
		fmt.Fprintf(w, "The clients in the last table also scan %s keys per second\n", perSecond(scanned))
	}
}

// printBusyClients prints the most expensive clients to w, which is a table that ends up in destination.
func printBusyClients(w, destination io.Writer, busy api.Busy) {
	if len(busy.Clients) > 0 {
		fmt.Fprintln(w, "\nCLIENT\tUSER\tNAME\tCONNS\tMAIN OP\tREQUESTS/S\tSCANNED/S\tIN/S\tOUT/S\tWORK/S\tSHARE")
	}
	for _, c := range busy.Clients {
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%s\t%s\t%s\t%.0f%%\n", senderCells(destination, c.Sender), c.Connections, orDash(c.Op),
			perSecond(c.Requests), perSecond(c.Scanned), size(c.RequestBytes), size(c.ResponseBytes), kvwire.FormatSeconds(c.Work), 100*c.Share)
	}
}

// senderCells returns the cells CLIENT, USER and NAME, for a table that ends up in destination.
func senderCells(destination io.Writer, sender api.Sender) string {
	return strings.TrimSpace(sender.API+" "+sender.Address) + "\t" + orDash(sender.User) + "\t" + nameCell(destination, sender.Name)
}

// nameCell returns a name that a client has chosen, or a dash for none.
func nameCell(destination io.Writer, name string) string {
	if name == "" {
		return "-"
	}
	return session.PrintableName(destination, keyCell(name, false))
}
