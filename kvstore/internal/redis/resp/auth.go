package resp

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const errNoAuth = refusal("NOAUTH Authentication required: send AUTH with the token of a user")

// http are words at the beginning of HTTP requests. A web page can make a browser send such
// a request here, with commands in its body.
var http = []string{"post", "put", "delete", "options", "host:"}

// check returns an error if the command is invalid or the client may not execute it.
func (c *client) check(cmd *row, a args) error {
	switch {
	case cmd == nil && slices.ContainsFunc(http, func(word string) bool { return command.Is(a[0], word) }):
		c.quit = true
		return refusal("ERR this port does not speak HTTP")
	case cmd == nil:
		return errUnknown(a)
	}
	switch err := cmd.checkArgs(a); {
	case err != nil:
		return err
	case c.features.onlySubscribes() && cmd.traits&whileSubscribed == 0:
		return errSubscribed(*fullName(cmd, a))
	case c.isAnonymous() || cmd.traits&open != 0:
		return nil
	case c.session == nil:
		return errNoAuth
	case cmd.run == nil && c.features.transaction == nil, cmd.Keys.Counted:
		return nil // the store checks the permissions
	case cmd.traits&onChannels != 0:
		return nil // the broker does
	default:
		return cmd.Allow(c.session, a)
	}
}

// authCommand implements AUTH with a token, or with the name of a user and its token.
func authCommand(c *client, a args) (reply, error) {
	if len(a) > 3 {
		return reply{}, command.ErrSyntax
	}
	name := ""
	if len(a) == 3 {
		name = string(a[1])
	}
	return message.OK, c.logIn(name, string(a[len(a)-1]))
}

// logIn gives the connection the permissions of a user. Some clients, such as redis-cli, continue after
// a failed AUTH. So a wrong or revoked token ends anonymous access too.
func (c *client) logIn(name, token string) error {
	authenticate := c.server.opts.Authenticate
	if authenticate == nil || c.isAnonymous() && !c.server.couldBeToken(token) {
		return refusal("ERR AUTH is not needed: this node lets clients in without credentials")
	}
	c.sentToken = true
	if name == "default" { // what clients send that only know a password
		name = ""
	}
	var session Session
	var err error
	// A node that has just started knows no users, or cannot confirm them yet.
	pollUntil(c, time.Now().Add(c.caller.Timeout), func() bool {
		session, err = authenticate(name, token)
		return !errors.Is(err, api.ErrUnavailable)
	})
	if errors.Is(err, api.ErrUnavailable) {
		return err
	}
	if err != nil {
		return refusal("WRONGPASS " + err.Error())
	}
	c.session = session
	c.userName = session.User().Name
	c.caller.Permissions = session
	c.features.onLogin(session)
	c.conn.chooseIdleTimeout()
	return nil
}

// couldBeToken is false for the password that a client has for another server, in a cluster without users.
func (s *Server) couldBeToken(password string) bool {
	return identity.ResemblesUserToken(password) || s.opts.HasUsers == nil || s.opts.HasUsers()
}

// logOut gives the connection the permissions of a new one.
func (c *client) logOut() {
	c.session = nil
	c.sentToken = false
	c.userName = ""
	c.caller.Permissions = nil
	c.conn.chooseIdleTimeout()
}

// isAnonymous reports whether the client has all permissions without a session.
func (c *client) isAnonymous() bool { return c.server.opts.Anonymous && !c.sentToken }

func (c *client) needsLogin() bool { return !c.isAnonymous() && c.session == nil }

// viewer is a client that asks about other clients. An administrator sees all of them, as does an
// anonymous client. Any other user sees only its own.
type viewer struct {
	seesAll bool
	user    api.User
}

func viewerOf(c *client) viewer {
	user := c.user()
	return viewer{seesAll: c.isAnonymous() || user.Role.Includes(api.RoleAdmin), user: user}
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
