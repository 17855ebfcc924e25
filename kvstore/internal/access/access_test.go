package access

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// cluster stores metadata in memory.
type cluster struct {
	mu sync.Mutex
	m  clusterkit.Map

	noLease bool
}

func (c *cluster) HoldsLease() bool { return !c.noLease }

func (c *cluster) Map() *clusterkit.Map {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.m
	m.Metadata = maps.Clone(c.m.Metadata)
	return &m
}

func (c *cluster) SwapMetadata(_ context.Context, key, before, value string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.m.Metadata[key] != before {
		return clusterkit.ErrStale
	}
	if c.m.Metadata == nil {
		c.m.Metadata = map[string]string{}
	}
	c.m.Metadata[key] = value
	c.m.Version++
	return nil
}

func (c *cluster) DeleteMetadata(_ context.Context, key string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.m.Metadata, key)
	c.m.Version++
	return nil
}

func newUsers() *Users { return New(new(cluster), func() string { return "authority" }) }

func put(t *testing.T, u *Users, user api.User) string {
	t.Helper()
	token, err := u.Put(t.Context(), user)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestNodeWithOutdatedUsersAsksForARetry(t *testing.T) {
	u := New(&cluster{noLease: true}, func() string { return "authority" })
	s, err := u.Authenticate("", put(t, u, api.User{Name: "ann", Role: api.RoleReadOnly, Prefixes: []string{"a/"}}))
	if err != nil {
		t.Fatal(err)
	}
	_, unknown := u.Authenticate("", "authority.newer")
	for what, err := range map[string]error{"token": unknown, "role": s.Check(api.RoleAdmin), "prefix": s.CheckKey(api.RoleReadOnly, []byte("b/"))} {
		if !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("another %s: %v, want unavailable", what, err)
		}
	}
}

func TestRights(t *testing.T) {
	u := newUsers()
	token := put(t, u, api.User{Name: "ann", Role: api.RoleReadWrite, Prefixes: []string{"a/", "b/"}})
	if !strings.HasPrefix(token, "authority.") {
		t.Errorf("the token %q does not name the authority", token)
	}
	s, err := u.Authenticate("", token)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		role api.Role
		key  string
		want error
	}{
		{api.RoleReadOnly, "a/1", nil},
		{api.RoleReadWrite, "b/1", nil},
		{api.RoleReadOnly, "a", api.ErrForbidden}, // a scan of this prefix would return other keys
		{api.RoleReadOnly, "c/1", api.ErrForbidden},
		{api.RoleOperator, "a/1", api.ErrForbidden},
	} {
		if err := s.CheckKey(tc.role, []byte(tc.key)); !errors.Is(err, tc.want) {
			t.Errorf("%s on %s: %v, want %v", tc.role, tc.key, err, tc.want)
		}
	}
	if token := put(t, u, api.User{Name: "ann", Role: api.RoleReadOnly, Prefixes: []string{}}); token != "" {
		t.Error("a user that exists got another token")
	}
	if err := s.CheckKey(api.RoleReadWrite, []byte("a/1")); !errors.Is(err, api.ErrForbidden) {
		t.Errorf("the old role still applies: %v", err)
	}
	if err := s.CheckKey(api.RoleReadOnly, []byte("c/1")); err != nil {
		t.Errorf("the old prefixes still apply: %v", err)
	}
	if err := u.Delete(t.Context(), "ann"); err != nil {
		t.Error(err)
	}
	if err := s.Check(api.RoleReadOnly); !errors.Is(err, api.ErrUnauthenticated) {
		t.Errorf("a deleted user: %v", err)
	}
	if err := (*Session)(nil).CheckKey(api.RoleAdmin, nil); err != nil {
		t.Errorf("without a session: %v", err)
	}
}

// A new token replaces the one before the last. So clients can change to it at any time.
func TestTokensOverlap(t *testing.T) {
	u := newUsers()
	tokens := []string{put(t, u, api.User{Name: "ann", Role: api.RoleAdmin})}
	for range 2 {
		token, err := u.Rotate(t.Context(), "ann")
		if err != nil {
			t.Fatal(err)
		}
		tokens = append(tokens, token)
	}
	for i, ok := range []bool{false, true, true} {
		if _, err := u.Authenticate("ann", tokens[i]); (err == nil) != ok {
			t.Errorf("token %d: %v", i, err)
		}
	}
	if _, err := u.Authenticate("bob", tokens[2]); err == nil {
		t.Error("the token of ann is accepted for bob")
	}
}

func TestUsersThatCannotBe(t *testing.T) {
	u := newUsers()
	for _, user := range []api.User{
		{Name: "", Role: api.RoleAdmin},
		{Name: "a/b", Role: api.RoleAdmin},
		{Name: "ann"},
		{Name: "ann", Role: "root"},
		{Name: "ann", Role: api.RoleAdmin, Prefixes: []string{""}},
		{Name: "ann", Role: api.RoleAdmin, Prefixes: []string{strings.Repeat("x", maxPrefix+1)}},
		{Name: "ann", Role: api.RoleAdmin, Prefixes: make([]string, maxPrefixes+1)},
	} {
		if _, err := u.Put(t.Context(), user); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("%+v: %v", user, err)
		}
	}
}
