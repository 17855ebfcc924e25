package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxUsersBytes is more than the metadata of a cluster can take in JSON.
const maxUsersBytes = 8 << 20

// UsersFile describes the file with the users.
type UsersFile struct {
	Name   string `json:"name"`
	Count  int    `json:"count"`
	SHA256 string `json:"sha256"`
	// Databases is set if a user has a list of databases.
	Databases bool `json:"databases,omitempty"`
}

// users is the content of that file.
type users struct {
	// Authority is [Cluster.Authority]. The tokens of the users begin with it.
	Authority string `json:"authority"`
	// Accounts are the users by name, as the cluster stores them.
	Accounts map[string]string `json:"accounts"`
}

// accounts returns the users of a cluster.
func accounts(ctx context.Context, c Cluster) (map[string]string, error) {
	var answer struct {
		Metadata map[string]string `json:"metadata"`
	}
	if err := c.Call(ctx, http.MethodGet, "/metadata", nil, &answer); err != nil {
		return nil, fmt.Errorf("read the users: %w", err)
	}
	byName := map[string]string{}
	for key, account := range answer.Metadata {
		if name, ok := strings.CutPrefix(key, kvwire.UserMetadataPrefix); ok {
			byName[name] = account
		}
	}
	return byName, nil
}

func writeUsers(ctx context.Context, c Cluster, to Place) (*UsersFile, error) {
	f, content, err := encodeUsers(ctx, c)
	if err != nil {
		return nil, err
	}
	return f, to.create(ctx, f.Name, writing(content))
}

// encodeUsers returns the file with the current users of a cluster.
func encodeUsers(ctx context.Context, c Cluster) (f *UsersFile, content []byte, err error) {
	all, err := accounts(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	content, err = json.MarshalIndent(users{c.Authority, all}, "", "  ")
	if err != nil {
		return nil, nil, err
	}
	// With the checksum in the name, a continued backup never replaces a file that the manifest names.
	sum := checksum(content)
	f = &UsersFile{Name: "users-" + sum[:16] + ".json", Count: len(all), SHA256: sum}
	for _, account := range all {
		var user api.User
		f.Databases = f.Databases || json.Unmarshal([]byte(account), &user) == nil && len(user.Databases) > 0
	}
	return f, content, nil
}

func readUsers(ctx context.Context, from Place, f UsersFile) (u users, err error) {
	err = readJSON(ctx, from, f.Name, f.SHA256, maxUsersBytes, &u)
	return u, err
}

// restoreUsers creates the users that the cluster lacks.
func restoreUsers(ctx context.Context, c Cluster, from Place, f UsersFile, warn func(string)) (created, kept int, err error) {
	saved, err := readUsers(ctx, from, f)
	if err != nil {
		return 0, 0, err
	}
	existing, err := accounts(ctx, c)
	if err != nil {
		return 0, 0, err
	}
	for _, name := range slices.Sorted(maps.Keys(saved.Accounts)) {
		if account, exists := existing[name]; exists {
			if kept++; account != saved.Accounts[name] {
				warn(fmt.Sprintf("the user %q already exists with different tokens or permissions, and was not changed: to restore it from the backup, delete the user and rerun the command with --continue", name))
			}
			continue
		}
		entry := map[string]string{"value": saved.Accounts[name]}
		if err := c.Call(ctx, http.MethodPut, "/metadata/"+url.PathEscape(kvwire.UserMetadataPrefix+name), entry, nil); err != nil {
			return created, kept, fmt.Errorf("create the user %q: %w", name, err)
		}
		created++
	}
	if created > 0 && saved.Authority != c.Authority {
		warn(authorityAdvice(saved.Authority, c.Authority))
	}
	return created, kept, nil
}

// authorityAdvice says what restored users need if the [Cluster.Authority] has changed.
func authorityAdvice(before, now string) string {
	switch {
	case now == "":
		return "this cluster gives all permissions to clients without a token: start all nodes with ANONYMOUS=false and the old JOIN_TOKEN"
	case before == "":
		return "the backup was made without a token, so kvctl and the Go client may not trust this cluster with the users' old tokens: if they reject one, give the user a new token with kvctl user rotate"
	}
	return "this cluster has a different JOIN_TOKEN than the old one, so kvctl and the Go client do not trust it with the users' old tokens: start the nodes with JOIN_TOKEN=NEW,OLD, or give each user a new token with kvctl user rotate"
}
