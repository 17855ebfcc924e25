package resp

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const errNoAuth = refusal("NOAUTH Authentication required: send AUTH with the token of a user")

// http are words at the beginning of HTTP requests. A web page can make a browser send such
// a request here, with commands in its body.
var http = []string{"post", "put", "delete", "options", "host:"}

// check returns an error if the command is invalid or the client may not execute it.
func (c *client) check(cmd *command, args [][]byte) error {
	switch {
	case cmd == nil && slices.ContainsFunc(http, func(word string) bool { return is(args[0], word) }):
		c.quit = true
		return refusal("ERR this port does not speak HTTP")
	case cmd == nil:
		return errUnknown(args[0])
	case !cmd.takes(len(args)):
		return errArity(cmd.name)
	case c.server.opts.Authenticate == nil || cmd.open:
		return nil
	case c.session == nil:
		return errNoAuth
	}
	role := api.RoleReadOnly
	if cmd.flags[0] == writes[0] {
		role = api.RoleReadWrite
	}
	last := cmd.last
	if last < 0 {
		last += len(args)
	}
	for i := cmd.first; i > 0 && i <= last; i += cmd.step {
		if err := c.session.CheckKey(role, args[i]); err != nil {
			return err
		}
	}
	return c.session.Check(role)
}

// auth implements AUTH with a token, or with the name of a user and its token.
func (c *client) auth(args [][]byte) {
	if len(args) > 3 {
		c.refuse(errSyntax)
		return
	}
	name := ""
	if len(args) == 3 {
		name = string(args[1])
	}
	if err := c.logIn(name, string(args[len(args)-1])); err != nil {
		c.refuse(err)
		return
	}
	c.out = appendOK(c.out)
}

func (c *client) logIn(name, token string) error {
	authenticate := c.server.opts.Authenticate
	if authenticate == nil {
		return refusal("ERR AUTH is not needed: this node lets clients in without credentials")
	}
	if name == "default" { // what clients send that only know a password
		name = ""
	}
	session, err := authenticate(name, token)
	if errors.Is(err, api.ErrUnavailable) {
		return err
	}
	if err != nil {
		return refusal("WRONGPASS " + err.Error())
	}
	if c.session = session; c.loggedIn != nil {
		c.loggedIn()
	}
	return nil
}

// mayExecute returns an error if the client may not execute a batch.
func (c *client) mayExecute(b api.Batch) error {
	if c.session == nil {
		return nil
	}
	for i := range b.Commands {
		role := api.RoleReadWrite
		if b.Commands[i].Op == api.OpGet {
			role = api.RoleReadOnly
		}
		if err := c.session.CheckKey(role, b.Commands[i].Key); err != nil {
			return err
		}
	}
	return nil
}
