package session

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// LoginCommands returns login, logout, token and authority.
func (k *Session) LoginCommands() Commands {
	login := k.NeedStore(NoUsers, k.loginCommand())
	return Commands{Users: append(login, k.tokenCommand(), k.logoutCommand(), k.authorityCommand())}
}

// credentials returns how to log in to the cluster.
func (k *Session) credentials() (identity.Login, error) {
	login, err := k.Environment().Login(k.Nodes())
	return login, Usage(err)
}

// readToken returns the value of the first line that is not a comment.
func readToken(stdin io.Reader) (string, error) {
	typed := IsDevice(stdin)
	lines := bufio.NewScanner(stdin)
	if !typed { // the decoder waits for three bytes, which an empty line lacks
		lines = bufio.NewScanner(cli.NewTextReader(stdin, nil))
	}
	for lines.Scan() && lines.Err() == nil { // after an error, the line is incomplete
		for line := range strings.SplitSeq(lines.Text(), "\r") {
			if r := cli.FromLine(line); !cli.IsComment(line) && (r.Value != "" || r.Err != nil) {
				return r.Value, r.Err
			}
		}
		if typed {
			break
		}
	}
	if err := lines.Err(); err != nil {
		return "", fmt.Errorf("standard input: %w", err)
	}
	return "", errors.New("there is no token on standard input")
}

func (k *Session) loginCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "login",
		Short: "Save a user token and endpoints for later commands",
		Long: `Save a user token and --endpoints for later commands.

The token is read from standard input to keep it out of your shell history.
To get a token, use kvctl user create.`,
		Args: Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprint(k.Stderr, "Token: ")
			token, err := readToken(k.Stdin)
			if err != nil {
				return Usage(err)
			}
			login := identity.Login{Token: token}
			if err := k.InTime(cmd.Context(), func(ctx context.Context) error {
				return k.withLogin(ctx, login, func(ctx context.Context, a *Admin) error {
					_, err := a.Call(ctx, http.MethodGet, "/health", nil, nil)
					return err
				})
			}); err != nil {
				return err
			}
			return k.Environment().Save(k.Endpoints, token)
		},
	}
}

func (k *Session) logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Remove the saved token and endpoints",
		Args:  Named(),
		RunE: func(*cobra.Command, []string) error {
			return k.Environment().Forget()
		},
	}
}
