package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
)

func (k *Session) authorityCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "authority",
		Short: "Print the certificate that curl and Redis clients need to trust the nodes",
		Long:  "Print the certificate that curl and Redis clients need to trust the nodes:\n\n  kvctl authority > ca.pem\n\nWhile the token of the cluster is replaced, it prints one certificate for each token.\nWith JOIN_TOKEN, it asks no node: set JOIN_TOKEN=OLD,NEW to get both certificates.",
		Args:  Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return k.WithAdmin(cmd.Context(), func(ctx context.Context, a *Admin) error {
				if a.Login == (identity.Login{}) {
					return Usage(errors.New("it needs a token: use kvctl login first"))
				}
				if a.Login.JoinToken == "" { // the authority follows from a join token, without a node
					if err := a.retry(ctx, func(addr string) error { return a.probe(ctx, addr) }); err != nil {
						return err
					}
				}
				cert, err := a.Login.Authority(ctx, k.Dial, a.Endpoint())
				if err != nil {
					return err
				}
				_, err = k.Stdout.Write(cert)
				return err
			})
		},
	}
}

func (k *Session) tokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create the token that the nodes of a cluster share, or print the one for the console",
		Args:  NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "create",
		Short: "Print a random token, to be used as JOIN_TOKEN of all nodes",
		Args:  Named(),
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintln(k.Stdout, identity.NewToken())
			return err
		},
	})
	cmd.AddCommand(k.consoleTokenCommand())
	return cmd
}

func (k *Session) consoleTokenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "console",
		Short: "Print the token for the console of an application that imports clusterkit alone",
		Long: `Print the token for the console of an application that imports clusterkit alone.
It follows from JOIN_TOKEN. It allows everything that the console and kvctl do, but no node can join with it.
The console of the key-value store takes the token of a user instead.`,
		Args: Named(),
		RunE: func(*cobra.Command, []string) error {
			login, err := k.credentials()
			if err != nil {
				return err
			}
			if login.JoinToken == "" {
				return Usage(errors.New(connect.JoinTokenVar + " is not set: set it to the Token of the application. If that has none, the console needs no login"))
			}
			keyring, err := identity.NewKeyring("", nil, login.JoinToken)
			if err != nil {
				return Usage(err)
			}
			token, err := keyring.Authority().ConsoleToken()
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(k.Stdout, token)
			return err
		},
	}
}
