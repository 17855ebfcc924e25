package command

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Rights are what a client may do. The errors are of package api.
type Rights interface {
	Check(role api.Role) error
	CheckKey(role api.Role, key []byte) error
	CheckDatabase(database int) error
}

// Allow returns an error unless the rights cover the command, and the database that it names, if
// any. nil stands for all rights.
func (s *Spec) Allow(rights Rights, args message.Args) error {
	role := api.RoleReadOnly
	if s.Writes() {
		role = api.RoleReadWrite
	}
	if rights == nil {
		return nil
	}
	if database, _, ok := s.Target(args); ok {
		if err := rights.CheckDatabase(database); err != nil {
			return err
		}
	}
	switch {
	case s.Op == OpCall: // a method can reach any object through a timer
		return rights.Check(api.RoleAdmin)
	case s.Keys == Keys{}, s.Keys.Movable() && s.FirstKey(args) == nil:
		return rights.Check(role)
	case s.Op == api.OpCheck:
		if name, ok := LockName(args[s.Keys.First]); ok {
			return AllowLock(rights, role, string(name))
		}
	}
	for key := range s.KeysOf(args) {
		if err := rights.CheckKey(role, key); err != nil {
			return err
		}
	}
	return nil
}

var lockPrefix = []byte(api.LockKey(""))

// LockName is the inverse of [api.LockKey]. It returns false for other keys.
func LockName(key []byte) (name []byte, ok bool) { return bytes.CutPrefix(key, lockPrefix) }

// AllowLock returns an error unless the rights cover the name of a lock, or its key. Rights to the
// name give no other access to the key.
func AllowLock(rights Rights, role api.Role, name string) error {
	err := rights.CheckKey(role, []byte(name))
	if err != nil && rights.CheckKey(role, []byte(api.LockKey(name))) == nil {
		return nil
	}
	return err
}
