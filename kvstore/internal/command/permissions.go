package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Permissions are what a client may do. Each method returns nil, or the error of package api to send to the
// client.
type Permissions interface {
	Check(role api.Role) error
	CheckKey(role api.Role, key []byte) error
	CheckDatabase(database int) error
}

// Allow returns an error unless the client's permissions cover the command: its keys, and any database that
// it names, as MOVE does. nil stands for all permissions.
func (s *Spec) Allow(permissions Permissions, args message.Args) error {
	role := api.RoleReadOnly
	if s.Writes() {
		role = api.RoleReadWrite
	}
	if permissions == nil {
		return nil
	}
	if database, _, ok := s.Target(args); ok {
		if err := permissions.CheckDatabase(database); err != nil {
			return err
		}
	}
	switch {
	// Permissions for the object's key are not enough: a method can set a timer that calls any other object.
	case s.Op == OpCall:
		return permissions.Check(api.RoleAdmin)
	case strings.HasPrefix(s.Name, message.OperationPrefix+holderPrefix): // a record may describe another user
		return permissions.Check(api.RoleAdmin)
	case s.Keys == Keys{}, s.Keys.Movable() && s.FirstKey(args) == nil:
		return permissions.Check(role)
	case s.Op == api.OpCheck:
		if name, ok := LockName(args[s.Keys.First]); ok {
			return AllowLock(permissions, role, string(name))
		}
	}
	for key := range s.KeysOf(args) {
		if err := permissions.CheckKey(role, key); err != nil {
			return err
		}
	}
	return nil
}

// PrefixPermissions are the permissions of a client of another node, which has checked all but the keys that scripts
// have not declared: see [message.Request.Prefixes].
type PrefixPermissions []string

// Check implements [Permissions].
func (PrefixPermissions) Check(api.Role) error { return nil }

// CheckDatabase implements [Permissions].
func (PrefixPermissions) CheckDatabase(int) error { return nil }

// CheckKey implements [Permissions].
func (p PrefixPermissions) CheckKey(_ api.Role, key []byte) error {
	if slices.ContainsFunc(p, func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }) {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "this user may only use keys that begin with %q", []string(p))
}

var lockPrefix = []byte(kvwire.LockKey(""))

// LockName returns the name of the lock that is stored under a key, such as "job" for "lock/job". It
// is the inverse of [kvwire.LockKey], and returns false for other keys.
func LockName(key []byte) (name []byte, ok bool) { return bytes.CutPrefix(key, lockPrefix) }

// AllowLock returns an error unless the client may use a lock. Permissions for its name, such as "job", are
// enough, and so are permissions for its key "lock/job". Permissions for the name do not let the client read or
// write that key in other ways.
func AllowLock(permissions Permissions, role api.Role, name string) error {
	err := permissions.CheckKey(role, []byte(name))
	if err != nil && permissions.CheckKey(role, []byte(kvwire.LockKey(name))) == nil {
		return nil
	}
	return err
}
