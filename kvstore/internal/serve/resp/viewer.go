package resp

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// viewer is a client that asks about other clients. An administrator sees all of them, as does every
// client of a node without users. Any other user sees only its own.
type viewer struct {
	seesAll bool
	user    api.User
}

func (c *client) viewer() viewer {
	user := c.user()
	return viewer{seesAll: c.server.opts.Authenticate == nil || user.Role.Includes(api.RoleAdmin), user: user}
}

// user returns the user of the connection. It has no name before AUTH, and after it was deleted.
func (c *client) user() api.User { return userOf(c.session) }

func userOf(session Session) api.User {
	if session == nil {
		return api.User{}
	}
	return session.User()
}

func (v viewer) seesConnectionOf(user api.User) bool {
	return v.seesAll || user.Name != "" && user.Name == v.user.Name
}

// seesCommandOf takes the user as it was when it sent the command. After a change of its prefixes or
// databases, the command may have keys and values that it may no longer read.
func (v viewer) seesCommandOf(sender api.User) bool {
	sameKeys := slices.Equal(sender.Prefixes, v.user.Prefixes) && slices.Equal(sender.Databases, v.user.Databases)
	return v.seesAll || v.seesConnectionOf(sender) && sameKeys
}
