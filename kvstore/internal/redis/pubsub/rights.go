package pubsub

import (
	"bytes"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// A user can be restricted to keys with certain prefixes. The same prefixes restrict the names of its
// channels. Channels belong to no database. All users may subscribe to the store's own channels, which
// carry keyspace notifications and the invalidations of CLIENT TRACKING. There, the rights are checked
// for each message.

// Permissions say what a client may do. The errors are of package api.
type Permissions interface {
	Check(role api.Role) error
	// User returns the user as it is now. A deleted one has no role.
	User() api.User
}

// userOf returns the user to whom the rights belong. For nil, which stands for all rights, it returns
// an admin.
func userOf(rights Permissions) api.User {
	if rights == nil {
		return api.User{Role: api.RoleAdmin}
	}
	return rights.User()
}

// Invalidations is the channel on which a client receives the invalidations that CLIENT TRACKING
// redirects to it.
const Invalidations = "__redis__:invalidate"

// covers reports whether a user may use the channel or key with this name: it begins with one of the
// user's prefixes, or the user is not restricted to any.
func covers(user api.User, name []byte) bool {
	isPrefix := func(prefix string) bool { return bytes.HasPrefix(name, []byte(prefix)) }
	return len(user.Prefixes) == 0 || slices.ContainsFunc(user.Prefixes, isPrefix)
}

func errPrefixes(user api.User) error {
	return api.Errorf(api.CodeForbidden, "user %s may only use channels and patterns that begin with %q", user.Name, user.Prefixes)
}

func checkRole(rights Permissions, role api.Role) error {
	if rights == nil {
		return nil
	}
	return rights.Check(role)
}

// CheckMessage returns an error if a message is too large, or the client may not publish it.
func (b *Broker) CheckMessage(rights Permissions, channel, payload []byte) error {
	if err := checkRole(rights, api.RoleReadWrite); err != nil {
		return err
	}
	if user := userOf(rights); !covers(user, channel) {
		return errPrefixes(user)
	}
	return CheckSize(channel, payload, limits.MaxValue)
}

// allChannels is the list of prefixes for a user who may publish on any channel.
var allChannels = []string{""}

// ChannelsOf returns the prefixes of the channels on which the scripts of a client may publish. The
// error is that of [Broker.Available].
func (b *Broker) ChannelsOf(rights Permissions) ([]string, error) {
	if err := b.Available(); err != nil {
		return nil, err
	}
	if prefixes := userOf(rights).Prefixes; len(prefixes) > 0 {
		return prefixes, nil
	}
	return allChannels, nil
}

// checkSubscription returns an error if a name is too long, or the client may not subscribe to it.
func checkSubscription(rights Permissions, kind Kind, name []byte) error {
	if err := checkRole(rights, api.RoleReadOnly); err != nil {
		return err
	}
	if user := userOf(rights); !maySubscribe(user, kind, name) {
		return errPrefixes(user)
	}
	return CheckSize(name, nil, 0)
}

// maySubscribe reports whether a user may subscribe to a channel or a pattern. The user's prefixes
// must cover the channel, or each name that the pattern can match. The store's own channels, such as
// those of keyspace notifications, are open to all users.
func maySubscribe(user api.User, kind Kind, name []byte) bool {
	if kind == Pattern {
		name = []byte(keyspace.LiteralPrefix(name))
	}
	ofStore := bytes.HasPrefix(name, []byte(eventPrefix)) || string(name) == Invalidations
	return ofStore || covers(user, name)
}

// mayBeOfStore reports whether a channel's name begins like one of the store's own, such as
// "__keyspace@0__:k". Any user may subscribe to those, so some of its subscribers may lack the right
// to a message.
func mayBeOfStore(channel []byte) bool {
	return bytes.HasPrefix(channel, []byte(eventPrefix)) || bytes.HasPrefix(channel, []byte(Invalidations))
}

// mayReceive reports whether the subscriber's user may get a message. It needs the right to the
// channel, or for a keyspace notification to the key and its database. The caller holds the broker's
// lock.
func (s *Subscriber) mayReceive(m *Message) bool {
	if m.about == nil {
		return covers(s.user, m.Channel)
	}
	return s.rights == nil || s.user.MayUse(m.about.database) && covers(s.user, m.about.key)
}

// SetPermissions replaces the permissions after a login.
func (s *Subscriber) SetPermissions(rights Permissions) {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.rights = rights
	s.checkRights()
}

// checkRights reads the subscriber's user again, and disconnects the subscriber if it has lost the
// right to one of its subscriptions. The right to each single message is checked later, by
// [Subscriber.Take]. The caller holds the broker's lock.
func (s *Subscriber) checkRights() {
	user := userOf(s.rights)
	if user.Role == s.user.Role && slices.Equal(user.Prefixes, s.user.Prefixes) && slices.Equal(user.Databases, s.user.Databases) {
		return
	}
	s.user = user
	if s.subscribed() && !s.isCovered() {
		s.disconnect(reasonRights)
	}
}

func (s *Subscriber) isCovered() bool {
	if !s.user.Role.Includes(api.RoleReadOnly) {
		return false
	}
	for kind := range kindCount {
		for name := range s.names[kind] {
			if !maySubscribe(s.user, kind, []byte(name)) {
				return false
			}
		}
	}
	return true
}

// CheckSize returns an error if a channel is too long, or a message has more than limit bytes.
func CheckSize(channel, payload []byte, limit int) error {
	switch {
	case len(channel) > api.MaxKeyBytes:
		return api.Errorf(api.CodeTooLarge, "channel: %d bytes, at most %d are allowed", len(channel), api.MaxKeyBytes)
	case len(payload) > limit:
		return api.Errorf(api.CodeTooLarge, "message: %d bytes, at most %d are allowed", len(payload), limit)
	default:
		return nil
	}
}
