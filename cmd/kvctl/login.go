package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
	"github.com/skshohagmiah/clusterkit/internal/cli/setting"
)

func (k *kvctl) environment() connect.Environment {
	return connect.Environment{Getenv: k.getenv, Warn: func(message string) { fmt.Fprintln(k.stderr, "kvctl: warning:", message) }}
}

func (k *kvctl) nodes() connect.Nodes {
	return connect.Nodes{Endpoints: k.endpoints, Timeout: k.timeout, Dial: k.dial}
}

// credentials returns how to log in to the cluster.
func (k *kvctl) credentials() (identity.Login, error) {
	login, err := k.environment().Login(k.nodes())
	return login, usage(err)
}

// readToken returns the value of the first line that is not a comment.
func readToken(stdin io.Reader) (string, error) {
	typed := isDevice(stdin)
	if !typed {
		stdin = setting.Decode(stdin)
	}
	for lines := bufio.NewScanner(stdin); lines.Scan(); {
		for line := range strings.Lines(setting.Text(lines.Bytes())) {
			if r := setting.FromLine(line); !setting.IsComment(line) && (r.Value != "" || r.Err != nil) {
				return r.Value, r.Err
			}
		}
		if typed {
			break
		}
	}
	return "", errors.New("there is no token on the standard input")
}

func (k *kvctl) loginCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "login",
		Short: "Save the token of a user and --endpoints for all later commands",
		Long:  "Save the token of a user and --endpoints for all later commands.\n\nThe token is read from the standard input, so that it does not appear in the\nhistory of the shell. kvctl user create prints it.",
		Args:  named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprint(k.stderr, "Token: ")
			token, err := readToken(k.stdin)
			if err != nil {
				return usage(err)
			}
			login := identity.Login{Token: token}
			if err := k.inTime(cmd.Context(), func(ctx context.Context) error {
				return k.withLogin(ctx, login, func(ctx context.Context, a *admin) error {
					_, err := a.call(ctx, http.MethodGet, "/health", nil, nil)
					return err
				})
			}); err != nil {
				return err
			}
			return k.environment().Save(k.endpoints, token)
		},
	}
}

func (k *kvctl) logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Forget what kvctl login has saved",
		Args:  named(),
		RunE: func(*cobra.Command, []string) error {
			return k.environment().Forget()
		},
	}
}

func (k *kvctl) authorityCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "authority",
		Short: "Print the certificate that curl and Redis clients need to trust the nodes",
		Long:  "Print the certificate that curl and Redis clients need to trust the nodes:\n\n  kvctl authority > ca.pem\n\nWhile the token of the cluster is replaced, it prints one certificate for each token.\nWith JOIN_TOKEN, it asks no node: set JOIN_TOKEN=OLD,NEW to get both certificates.",
		Args:  named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				if a.login == (identity.Login{}) {
					return usage(errors.New("it needs a token: use kvctl login first"))
				}
				if a.login.JoinToken == "" { // the authority follows from a join token, without a node
					if err := a.retry(ctx, func(addr string) error { return a.probe(ctx, addr) }); err != nil {
						return err
					}
				}
				cert, err := a.login.Authority(ctx, k.dial, a.endpoint())
				if err != nil {
					return err
				}
				_, err = k.stdout.Write(cert)
				return err
			})
		},
	}
}

func (k *kvctl) tokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create the token that the nodes of a cluster share, or print the one for the console",
		Args:  needsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "create",
		Short: "Print a random token, to be used as JOIN_TOKEN of all nodes",
		Args:  named(),
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintln(k.stdout, identity.NewToken())
			return err
		},
	})
	cmd.AddCommand(k.consoleTokenCommand())
	return cmd
}

func (k *kvctl) consoleTokenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "console",
		Short: "Print the token for the console of an application that imports clusterkit alone",
		Long: `Print the token for the console of an application that imports clusterkit alone.
It follows from JOIN_TOKEN. It allows everything that the console and kvctl do, but no node can join with it.
The console of the key-value store takes the token of a user instead.`,
		Args: named(),
		RunE: func(*cobra.Command, []string) error {
			login, err := k.credentials()
			if err != nil {
				return err
			}
			if login.JoinToken == "" {
				return usage(errors.New(connect.JoinTokenVar + " is not set: set it to the Token of the application. If that has none, the console needs no login"))
			}
			keyring, err := identity.NewKeyring("", nil, login.JoinToken)
			if err != nil {
				return usage(err)
			}
			token, err := keyring.Authority().ConsoleToken()
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(k.stdout, token)
			return err
		},
	}
}
