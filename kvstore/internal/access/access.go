// Package access decides what the users of the store may do. The users are part of the
// cluster's metadata, so that all nodes know them.
package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// prefix is that of the metadata keys which hold the users.
const prefix = kvwire.UserMetadataPrefix

const (
	maxPrefixes = 32
	maxPrefix   = 64
)

// validName is the form of a name.
var validName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// Cluster is the part of [clusterkit.ClusterKit] that stores the users.
type Cluster interface {
	Map() *clusterkit.Map
	HoldsLease() bool
	SwapMetadata(ctx context.Context, key, before, value string) error
	DeleteMetadata(ctx context.Context, key string) error
}

// Users are the users of a cluster.
type Users struct {
	cluster Cluster
	// authority is the fingerprint that tokens contain, so that clients recognize the cluster.
	authority func() string
	table     atomic.Pointer[table]
}

// table contains the users of one version of the map.
type table struct {
	version  uint64
	users    []account // by name
	byDigest map[string]*account
}

// account is a user as the cluster stores it.
type account struct {
	api.User
	// Digests are the SHA-256 hashes of the valid tokens, the newest first. A second one
	// stays valid so that clients can change to the new token at any time.
	Digests []string `json:"digests"`
	// stored is what the account was decoded from, "" for a new one.
	stored string
}

// New returns the users of a cluster. authority returns the fingerprint of the
// certificate authority, or "" if there is none.
func New(cluster Cluster, authority func() string) *Users {
	u := &Users{cluster: cluster, authority: authority}
	u.table.Store(&table{})
	return u
}

// current returns the users in the newest map.
func (u *Users) current() *table {
	t, m := u.table.Load(), u.cluster.Map()
	if m == nil || m.Version == t.version {
		return t
	}
	next := &table{version: m.Version, byDigest: make(map[string]*account)}
	for key, value := range m.Metadata {
		var a account
		if name, ok := strings.CutPrefix(key, prefix); ok && json.Unmarshal([]byte(value), &a) == nil && a.Name == name {
			a.stored = value
			next.users = append(next.users, a)
		}
	}
	slices.SortFunc(next.users, func(a, b account) int { return strings.Compare(a.Name, b.Name) })
	for i := range next.users {
		for _, d := range next.users[i].Digests {
			next.byDigest[d] = &next.users[i]
		}
	}
	u.table.Store(next)
	return next
}

// Session is the identity of a client that has sent a token. Its rights follow all later
// changes of the user.
type Session struct {
	users  *Users
	digest string
}

// ErrToken is returned if no user has the token.
var ErrToken = api.Errorf(api.CodeUnauthenticated, "no user has this token: ask an administrator for one (kvctl user create)")

// Authenticate returns the session for a token. name is the expected user, or "".
func (u *Users) Authenticate(name, token string) (*Session, error) {
	s := &Session{users: u, digest: digest(token)}
	err := s.decide(func(a *account) error {
		if a == nil || name != "" && name != a.Name {
			return ErrToken
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

var errOutdated = api.Errorf(api.CodeUnavailable, "this node cannot confirm the token or its rights, because it is not in contact with the cluster's leader: retry, or use another node")

// decide applies a rule to the account, which is nil for an unknown token. Clients do not
// retry a refusal, so only a node with a lease refuses. Other nodes may have outdated users,
// or none at all after a restart.
func (s *Session) decide(rule func(*account) error) error {
	switch {
	case rule(s.account()) == nil:
		return nil
	case !s.users.cluster.HoldsLease():
		return errOutdated
	default:
		return rule(s.account()) // the lease may have just arrived, with a newer map
	}
}

// FromRequest returns the session for the Authorization header of a request, with the
// scheme Bearer or Basic.
func (u *Users) FromRequest(r *http.Request) (*Session, error) {
	if name, token, ok := r.BasicAuth(); ok {
		return u.Authenticate(name, token)
	}
	scheme, token, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	if !ok || !strings.EqualFold(scheme, "Bearer") {
		return nil, api.Errorf(api.CodeUnauthenticated, "the header Authorization has no token: send that of a user, as Bearer TOKEN")
	}
	return u.Authenticate("", token)
}

// digest returns what is stored of a token. Tokens are random and long, so a slow hash
// would add nothing.
func digest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

func (s *Session) account() *account { return s.users.current().byDigest[s.digest] }

// User returns the user, or a user without a role if it was deleted. A nil session is that of an admin.
func (s *Session) User() api.User {
	if s == nil {
		return api.User{Role: api.RoleAdmin}
	}
	if a := s.account(); a != nil {
		return a.User
	}
	return api.User{}
}

// Check returns an error if the client may not do what needs the role. A nil session has
// all rights.
func (s *Session) Check(role api.Role) error {
	if s == nil {
		return nil
	}
	return s.decide(func(a *account) error { return a.allows(role) })
}

// allows returns an error if the account is nil or lacks the role.
func (a *account) allows(role api.Role) error {
	switch {
	case a == nil:
		return ErrToken
	case !a.Role.Includes(role):
		return api.Errorf(api.CodeForbidden, "user %s has the role %s, and this needs %s", a.Name, a.Role, role)
	default:
		return nil
	}
}

// CheckKey is like Check, for something that is done to a key, or to all keys with a
// prefix.
func (s *Session) CheckKey(role api.Role, key []byte) error {
	if s == nil {
		return nil
	}
	return s.decide(func(a *account) error { return a.allowsKey(role, key) })
}

func (a *account) allowsKey(role api.Role, key []byte) error {
	if err := a.allows(role); err != nil {
		return err
	}
	if len(a.Prefixes) == 0 || slices.ContainsFunc(a.Prefixes, func(p string) bool { return strings.HasPrefix(string(key), p) }) {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "user %s may only use keys that begin with %q", a.Name, a.Prefixes)
}

// CheckDatabase returns an error if the client may not use a database, or one of [kvwire.AllDatabases].
func (s *Session) CheckDatabase(database int) error {
	if s == nil {
		return nil
	}
	return s.decide(func(a *account) error {
		switch {
		case a == nil:
			return ErrToken
		case a.MayUse(database):
			return nil
		case len(a.Databases) == 0:
			return api.Errorf(api.CodeForbidden, "user %s may only use database 0: an administrator grants others with kvctl user create --databases", a.Name)
		default:
			return api.Errorf(api.CodeForbidden, "user %s may only use the databases %d", a.Name, a.Databases)
		}
	})
}

// CheckPrefix is [Session.CheckKey] and [Session.CheckDatabase] together.
func (s *Session) CheckPrefix(role api.Role, database int, prefix []byte) error {
	return cmp.Or(s.CheckKey(role, prefix), s.CheckDatabase(database))
}

// CheckLock is like [Session.CheckKey], for a lock. Locks are in database 0.
func (s *Session) CheckLock(role api.Role, name string) error {
	return cmp.Or(command.AllowLock(s, role, name), s.CheckDatabase(0))
}

// Scope returns the ID under which the answer to a request of this user is remembered. It is not
// for other users.
func (s *Session) Scope(id *api.RequestID) *api.RequestID {
	if s == nil || id == nil {
		return id
	}
	return &api.RequestID{Client: digest(s.User().Name + "\x00" + id.Client), Seq: id.Seq}
}

// Prefixes returns the prefixes of the keys that the user may use, or nil for all keys.
func (s *Session) Prefixes() []string { return s.User().Prefixes }

type sessionKey struct{}

// With returns a context for the requests of the session.
func (s *Session) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

// From returns the session of a context, or nil.
func From(ctx context.Context) *Session {
	s, _ := ctx.Value(sessionKey{}).(*Session)
	return s
}

// List returns all users.
func (u *Users) List() []api.User {
	users := []api.User{}
	for _, a := range u.current().users {
		users = append(users, a.User)
	}
	return users
}

// Put creates a user or changes its rights. It returns the token of a new user, and ""
// for one that exists. That one keeps what is not named, as with [Users.Change].
func (u *Users) Put(ctx context.Context, user api.User) (token string, err error) {
	old := u.find(user.Name)
	if old == nil {
		token = u.newToken()
		old = &account{User: api.User{Name: user.Name}, Digests: []string{digest(token)}}
	}
	_, err = u.grant(ctx, *old, user)
	return token, err
}

// Change changes the rights of an existing user and returns the result. An empty role and
// nil lists stay as they are.
func (u *Users) Change(ctx context.Context, change api.User) (api.User, error) {
	old := u.find(change.Name)
	if old == nil {
		return api.User{}, errNoUser(change.Name)
	}
	return u.grant(ctx, *old, change)
}

// grant stores the account with the rights that the change names.
func (u *Users) grant(ctx context.Context, a account, change api.User) (api.User, error) {
	if change.Role != "" {
		a.Role = change.Role
	}
	if change.Prefixes != nil {
		a.Prefixes = append([]string(nil), change.Prefixes...) // nil for all keys
	}
	if change.Databases != nil {
		a.Databases = slices.Compact(slices.Sorted(slices.Values(change.Databases)))
	}
	if err := check(a.User); err != nil {
		return api.User{}, err
	}
	return a.User, u.store(ctx, a)
}

// Rotate returns a new token for a user. The previous one stays valid until the next
// call.
func (u *Users) Rotate(ctx context.Context, name string) (token string, err error) {
	old := u.find(name)
	if old == nil {
		return "", errNoUser(name)
	}
	token = u.newToken()
	digests := append([]string{digest(token)}, old.Digests[:min(1, len(old.Digests))]...)
	return token, u.store(ctx, account{User: old.User, Digests: digests, stored: old.stored})
}

// Delete removes a user. Its connections lose their rights at once.
func (u *Users) Delete(ctx context.Context, name string) error {
	if u.find(name) == nil {
		return errNoUser(name)
	}
	return route.MetadataError(u.cluster.DeleteMetadata(ctx, prefix+name))
}

func (u *Users) find(name string) *account {
	users := u.current().users
	if i := slices.IndexFunc(users, func(a account) bool { return a.Name == name }); i >= 0 {
		return &users[i]
	}
	return nil
}

func (u *Users) store(ctx context.Context, a account) error {
	value, err := json.Marshal(a)
	if err != nil {
		return err
	}
	err = u.cluster.SwapMetadata(ctx, prefix+a.Name, a.stored, string(value))
	if errors.Is(err, clusterkit.ErrStale) {
		return api.Errorf(api.CodeConflict, "the user %s has changed in the meantime, nothing was changed: try again", a.Name)
	}
	return route.MetadataError(err)
}

// newToken returns a random token. Its first part identifies the cluster.
func (u *Users) newToken() string {
	var secret [20]byte
	_, _ = rand.Read(secret[:]) // it never fails
	return u.authority() + "." + strings.ToLower(base32.StdEncoding.EncodeToString(secret[:]))
}

func errNoUser(name string) error {
	return api.Errorf(api.CodeNotFound, "there is no user %q", name)
}

func check(user api.User) error {
	switch {
	case !validName.MatchString(user.Name):
		return api.Errorf(api.CodeBadRequest, "name: %q: use 1 to 64 letters, digits, dots, dashes or underscores", user.Name)
	case !slices.Contains(api.Roles, user.Role):
		return api.Errorf(api.CodeBadRequest, "role: %q is unknown: use read-only, read-write, operator or admin", user.Role)
	case len(user.Prefixes) > maxPrefixes:
		return api.Errorf(api.CodeBadRequest, "there are %d prefixes: use at most %d", len(user.Prefixes), maxPrefixes)
	}
	for _, database := range user.Databases {
		if database < 0 || database >= api.Databases {
			return api.Errorf(api.CodeBadRequest, "databases: %d is out of range: use 0 to %d", database, api.Databases-1)
		}
	}
	for _, p := range user.Prefixes {
		if p == "" || len(p) > maxPrefix {
			return api.Errorf(api.CodeBadRequest, "prefixes: %q has %d bytes: use 1 to %d", p, len(p), maxPrefix)
		}
	}
	return nil
}
