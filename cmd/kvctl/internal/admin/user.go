package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) userCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Manage users, permissions and tokens",
		Args:  session.NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(k.userListCommand(), k.userCreateCommand(), k.userRotateCommand(), k.userDeleteCommand())
	return cmd
}

func userPath(name string) string { return kvwire.PathUsers + url.PathEscape(name) }

func (k *kvctl) userListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List users and their permissions",
		Args:  session.Named(),
	}
	o := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			var list api.Users
			if _, err := a.Call(ctx, http.MethodGet, kvwire.PathUsers, nil, &list); err != nil {
				return err
			}
			return k.Print(o, list.Users, func() error { return printUsers(k.Stdout, list.Users) })
		})
	}
	return cmd
}

func printUsers(w io.Writer, users []api.User) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "USER\tROLE\tKEYS\tDATABASES")
	for _, u := range users {
		keys := "all"
		if len(u.Prefixes) > 0 {
			keys = strings.Join(u.Prefixes, "*, ") + "*"
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", u.Name, u.Role, session.Cell(w, keys), databasesOf(u))
	}
	return tw.Flush()
}

// databasesOf returns the databases of a user in the form of --databases.
func databasesOf(u api.User) string {
	if u.MayUse(kvwire.AllDatabases) {
		return kvwire.QueryAllDatabases
	}
	var numbers []string
	for database := range api.Databases {
		if u.MayUse(database) {
			numbers = append(numbers, strconv.Itoa(database))
		}
	}
	return strings.Join(numbers, ",")
}

// parseDatabases returns the list for the value of --databases.
func parseDatabases(text string) (list []int, err error) {
	switch text {
	case "default":
		return []int{}, nil
	case kvwire.QueryAllDatabases:
		for database := range api.Databases {
			list = append(list, database)
		}
		return list, nil
	}
	for number := range strings.SplitSeq(text, ",") {
		database, err := bulk.ParseDatabase(strings.TrimSpace(number))
		if err != nil {
			return nil, fmt.Errorf("%w, or several like 0,3, or all, or default", err)
		}
		list = append(list, database)
	}
	return list, nil
}

func (k *kvctl) userCreateCommand() *cobra.Command {
	var change api.User
	var allKeys bool
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user and print its token, or update a user's permissions",
		Long: `Create a user and print its token, or update a user's permissions.

By default, a new user can read and write all keys. An existing user keeps its token and
any permissions that you do not specify. The resulting permissions are printed to standard error.`,
		Args: session.Named("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range []string{"role", "prefix"} {
				if err := session.NotEmpty(cmd.Flags(), name); err != nil {
					return err
				}
			}
			switch {
			case allKeys && change.Prefixes != nil:
				return session.Usage(errors.New("--all-keys, --prefix: use only one of them"))
			case allKeys:
				change.Prefixes = []string{}
			}
			change.Name = args[0]
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				user, err := k.putUser(ctx, a, change)
				if err != nil {
					return err
				}
				keys := "all keys"
				if len(user.Prefixes) > 0 {
					keys = fmt.Sprintf("keys that begin with %q", user.Prefixes)
				}
				if len(user.Databases) > 0 {
					keys += ", in these databases: " + databasesOf(user)
				}
				fmt.Fprintf(k.Stderr, "User %s has the role %s for %s.\n", user.Name, user.Role, keys)
				k.warnIfAnonymous(ctx)
				return nil
			})
		},
	}
	cmd.Flags().StringVar((*string)(&change.Role), "role", "", "read-only, read-write, operator (can also manage the cluster) or admin (can also manage users)")
	cmd.Flags().StringArrayVar(&change.Prefixes, "prefix", nil, "restrict the user to this key prefix; repeatable, and replaces any existing prefixes")
	cmd.Flags().BoolVar(&allKeys, "all-keys", false, "remove the user's prefix restrictions")
	cmd.Flags().Func("databases", "restrict the user to these `databases`, such as 0,3 or all; \"default\" means database 0 for a user with prefixes, and all otherwise", func(text string) (err error) {
		change.Databases, err = parseDatabases(text)
		return err
	})
	return cmd
}

// putUser changes a user, or creates it and prints its token. It returns the resulting rights.
func (k *kvctl) putUser(ctx context.Context, a *admin, change api.User) (user api.User, err error) {
	err = a.Once(ctx, http.MethodPatch, userPath(change.Name), change, &user)
	if !errors.Is(err, api.ErrNotFound) {
		return user, err
	}
	user = change
	user.Role = cmp.Or(change.Role, api.RoleReadWrite)
	return user, k.printToken(ctx, a, http.MethodPut, userPath(user.Name), user)
}

// warnIfAnonymous warns if a node answers a request without credentials.
func (k *kvctl) warnIfAnonymous(ctx context.Context) {
	if _, ok := k.Nodes().Accepted(ctx, identity.Login{}); ok {
		fmt.Fprintln(k.Stderr, "kvctl: warning: permissions apply only to clients that send a token. The others have full access, which is the default on loopback. "+
			"Start all nodes with ANONYMOUS=false and the same JOIN_TOKEN, and without INSECURE. If that token is new, run kvctl user rotate afterwards.")
	}
}

func (k *kvctl) userRotateCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rotate NAME",
		Short: "Issue a new user token; the previous one stays valid until the next rotation",
		Args:  session.Named("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return k.printToken(ctx, a, http.MethodPost, userPath(args[0])+"/token", nil)
			})
		},
	}
}

// printToken sends a request and prints the token in the answer, if there is one.
func (k *kvctl) printToken(ctx context.Context, a *admin, method, path string, body any) error {
	var created api.Credential
	if err := a.Once(ctx, method, path, body, &created); err != nil || created.Token == "" {
		return err
	}
	_, err := fmt.Fprintln(k.Stdout, created.Token)
	return err
}

func (k *kvctl) userDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user and revoke its access immediately, even on open connections",
		Args:  session.Named("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return a.Once(ctx, http.MethodDelete, userPath(args[0]), nil, nil)
			})
		},
	}
}
