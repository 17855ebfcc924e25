package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

func (k *Session) authorityCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "authority",
		Short: "Print the cluster's CA certificate for curl and Redis clients",
		Long: `Print the certificate authority (CA) certificate that curl and Redis clients need to verify nodes:

  kvctl authority > ca.pem

During a join token rotation, the output has one certificate per token. If JOIN_TOKEN is set,
kvctl derives the certificates locally: set JOIN_TOKEN=OLD,NEW to get both.`,
		Args: Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return k.WithAdmin(cmd.Context(), func(ctx context.Context, a *Admin) error {
				if a.Login == (identity.Login{}) {
					return Usage(errors.New("this command needs a token: use kvctl login first"))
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
		Short: "Generate a join token, or print a console token",
		Args:  NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "create",
		Short: "Generate a random token to use as JOIN_TOKEN on all nodes",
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
		Short: "Print the console token for a library-only application",
		Long: `Print the console token for an application that uses the library without the key-value store.

The token is derived from JOIN_TOKEN. It authorizes all console operations, but it cannot read the
data or join the cluster. For the key-value store's console, use a user token instead.`,
		Args: Named(),
		RunE: func(*cobra.Command, []string) error {
			login, err := k.credentials()
			if err != nil {
				return err
			}
			if login.JoinToken == "" {
				return Usage(errors.New(connect.JoinTokenVar + " is not set: set it to the application's Token. If the application has no Token, the console needs no login"))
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
