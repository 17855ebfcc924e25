package command

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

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
