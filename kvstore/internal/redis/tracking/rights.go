package tracking

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Permissions say which keys a client may read.
type Permissions interface {
	// User returns the user as it is now. A deleted one has no role.
	User() api.User
}

// userOf returns the user of a client. nil stands for all rights.
func userOf(rights Permissions) api.User {
	if rights == nil {
		return api.User{Role: api.RoleAdmin}
	}
	return rights.User()
}

// SetPermissions replaces the permissions after a login.
func (c *Client) SetPermissions(rights Permissions) {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.rights = rights
	c.checkRights()
}

// mayRead reports whether the client may learn of a key. The caller holds the lock.
func (c *Client) mayRead(key []byte) bool {
	if !c.user.Role.Includes(api.RoleReadOnly) {
		return false
	}
	return len(c.user.Prefixes) == 0 || hasPrefix(key, c.user.Prefixes)
}

// checkRights empties the cache if the rights have changed. The client could otherwise keep keys
// whose changes it must not learn. The caller holds the lock.
func (c *Client) checkRights() {
	user := userOf(c.rights)
	if !sameRights(user, c.user) {
		c.user = user
		c.flush()
	}
}

func sameRights(a, b api.User) bool {
	return a.Role == b.Role && slices.Equal(a.Prefixes, b.Prefixes) && slices.Equal(a.Databases, b.Databases)
}
