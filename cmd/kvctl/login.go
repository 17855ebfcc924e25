package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/internal/setting"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

const (
	tokenVar         = "KVCTL_TOKEN"
	joinTokenVar     = "JOIN_TOKEN"
	joinTokenFileVar = "JOIN_TOKEN_FILE"
)

// saved is what kvctl login remembers.
type saved struct {
	Endpoints []string `json:"endpoints"`
	Token     string   `json:"token"`
}

// loginFile returns the path of the file for saved.
func (k *kvctl) loginFile() string {
	dir := k.getenv("XDG_CONFIG_HOME")
	if dir == "" {
		dir = filepath.Join(k.getenv("HOME"), ".config")
	}
	return filepath.Join(dir, "clusterkit", "login.json")
}

// remembered returns what kvctl login has saved, or the zero value. The error is for a
// damaged file, which counts as none.
func (k *kvctl) remembered() (s saved, damage error) {
	if text, err := setting.ReadFile(k.loginFile()); err == nil {
		damage = json.Unmarshal([]byte(text), &s)
	}
	return s, damage
}

// credentials returns how to log in to the cluster: with the tokens in the environment, or
// with the one that kvctl login has saved.
func (k *kvctl) credentials() (identity.Login, error) {
	l := identity.Login{Token: setting.FromEnv(k.getenv, tokenVar).Value}
	env := setting.FromEnv(k.getenv, joinTokenVar)
	if l.JoinToken = env.Value; k.keepsLiteral(env) {
		l.JoinToken = env.Literal
	}
	if file := setting.PathFromEnv(k.getenv, joinTokenFileVar); file != "" && l == (identity.Login{}) {
		r, err := setting.FromTokenFile(file)
		if l.JoinToken = r.Value; k.keepsLiteral(r) {
			l.JoinToken = r.Literal
		} else if err = errors.Join(err, r.Err); err != nil {
			return l, usage(fmt.Errorf("%s: %w", joinTokenFileVar, err))
		}
	}
	if l == (identity.Login{}) {
		s, err := k.remembered()
		if err != nil {
			fmt.Fprintf(k.stderr, "kvctl: warning: %s is damaged: %v: use kvctl login or kvctl logout\n", k.loginFile(), err)
		}
		l.Token = s.Token
	}
	return l, nil
}

// keepsLiteral reports whether comments or quotes are part of the cluster's token. That is
// so if an earlier release has created the cluster from the same text.
func (k *kvctl) keepsLiteral(token setting.Reading) bool {
	if token.Value == strings.TrimSpace(token.Literal) || identity.CheckTokens(token.Literal) != nil {
		return false
	}
	logins := []identity.Login{{JoinToken: token.Value}, {JoinToken: token.Literal}}
	if token.Value == "" {
		logins = logins[1:]
	}
	if login, _ := k.accepted(context.Background(), logins...); login.JoinToken != token.Literal {
		return false
	}
	fmt.Fprintln(k.stderr, "kvctl: warning: a comment, quotes or invisible characters are part of the token of this cluster: replace it as docs/upgrade.md describes")
	return true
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
			b, err := json.Marshal(saved{k.endpoints, token})
			if err != nil {
				return err
			}
			if err := os.MkdirAll(filepath.Dir(k.loginFile()), 0o700); err != nil {
				return err
			}
			return os.WriteFile(k.loginFile(), b, 0o600)
		},
	}
}

func (k *kvctl) logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Forget what kvctl login has saved",
		Args:  named(),
		RunE: func(*cobra.Command, []string) error {
			if err := os.Remove(k.loginFile()); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return nil
		},
	}
}

func (k *kvctl) authorityCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "authority",
		Short: "Print the certificate that curl and Redis clients need to trust the nodes",
		Args:  named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			login, err := k.credentials()
			if err != nil {
				return err
			}
			if login == (identity.Login{}) {
				return usage(errors.New("it needs a token: use kvctl login first"))
			}
			return k.inTime(cmd.Context(), func(ctx context.Context) error {
				cert, err := login.Authority(ctx, k.endpoints[0])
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
		Short: "Create the token that the nodes of a cluster share",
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
	return cmd
}
