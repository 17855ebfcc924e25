package harness

import (
	"net/http"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// Users has the tokens of users with different permissions.
type Users struct {
	// Writer may use the keys and locks that begin with "app/".
	Writer string
	// Reader and Rotated are the two tokens of one user with read access to all keys.
	Reader, Rotated string
	// Deleted belonged to an administrator.
	Deleted string
}

// CreateUsers creates the users. ctl runs kvctl as an administrator, and returns its output.
func CreateUsers(ctl func(args ...string) string) Users {
	var u Users
	u.Writer = ctl("user", "create", "writer", "--role", "read-write", "--prefix", "app/", "--prefix", "lock/app/")
	u.Reader = ctl("user", "create", "reader", "--role", "read-only")
	u.Rotated = ctl("user", "rotate", "reader")
	u.Deleted = ctl("user", "create", "former", "--role", "admin")
	ctl("user", "delete", "former")
	return u
}

// Check fails unless the node gives each user exactly its permissions.
func (u Users) Check(t *testing.T, n *localcluster.Node) {
	t.Helper()
	for _, tc := range []struct {
		name, token, method, key string
		want                     int
	}{
		{"the reader", u.Reader, http.MethodGet, "absent", http.StatusNotFound},
		{"the reader with its second token", u.Rotated, http.MethodPut, "absent", http.StatusForbidden},
		{"the writer", u.Writer, http.MethodGet, "app/absent", http.StatusNotFound},
		{"the writer of another prefix", u.Writer, http.MethodGet, "absent", http.StatusForbidden},
		{"a deleted user", u.Deleted, http.MethodGet, "absent", http.StatusUnauthorized},
	} {
		user := CallerOf(t, n, identity.Login{Token: tc.token})
		await.True(t, "an answer of "+n.ID, func() bool {
			got, answer := user.Do(tc.method, "/v1/kv/"+tc.key, "")
			if got != tc.want && got != http.StatusServiceUnavailable {
				t.Fatalf("%s on %s as %s: %d %s, want %d", tc.method, n.ID, tc.name, got, answer, tc.want)
			}
			return got == tc.want
		})
	}
}
