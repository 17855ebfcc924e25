package pubsub

import (
	"errors"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
)

// Events selects the keyspace notifications. It has the letters of notify-keyspace-events in Redis,
// with A spelled out, in a fixed order. The zero value selects none.
type Events struct{ letters string }

const (
	// allClasses are the letters of notify-keyspace-events for which the letter A stands.
	allClasses = "g$lshzxetd"
	// channelLetters select the two kinds of channels: K those named after the key (__keyspace@), and
	// E those named after the event (__keyevent@).
	channelLetters = "KE"
)

// These letters of notify-keyspace-events select the events "set", "del" and "expired". There are no
// others, because the log records only that a key was written, was deleted or has expired. For
// example, an LPUSH is reported as "set".
const (
	setClass    = "$"
	deleteClass = "g"
	expiryClass = "x"
	// writeClasses are the letters with which Redis selects the writes of lists, sets, hashes and its
	// other types. Here all these writes are reported as "set".
	writeClasses = "lshztd"
)

// ParseEvents parses the letters of notify-keyspace-events. It refuses letters for which a subscriber
// would wait in vain. These are m and n, whose events do not exist here, and the letter of a type
// without $. For example, l selects the writes of lists, but these are reported only as "set", which $
// selects.
func ParseEvents(text string) (Events, error) {
	text = strings.ReplaceAll(text, "A", allClasses)
	has := func(letters string) bool { return strings.ContainsAny(text, letters) }
	switch {
	case strings.Trim(text, allClasses+channelLetters+"mn") != "":
		return Events{}, fmt.Errorf("%w: use letters of KEA%s", ErrEventLetter, allClasses)
	case has("mn"):
		return Events{}, errors.New("there are no events for missed and new keys: leave out m and n")
	case has(writeClasses) && !has(setClass):
		return Events{}, errors.New("a write of any type is reported with the event set: add $, and subscribe to that")
	}
	var e Events
	for _, letter := range allClasses + channelLetters {
		if has(string(letter)) {
			e.letters += string(letter)
		}
	}
	return e, nil
}

// ErrEventLetter is wrapped by the error for a value of notify-keyspace-events with a letter that has no
// meaning in Redis. A letter that only this store does not support gives another error.
var ErrEventLetter = errors.New("a letter is unknown")

// String returns the letters as CONFIG GET of Redis shows them.
func (e Events) String() string { return strings.Replace(e.letters, allClasses, "A", 1) }

func (e Events) has(letters string) bool { return strings.ContainsAny(e.letters, letters) }

// enabled reports whether any notification is selected.
func (e Events) enabled() bool {
	return e.has(channelLetters) && e.has(setClass+deleteClass+expiryClass)
}

// eventPrefix begins the channels of all notifications.
const eventPrefix = "__key"

// changedKey is the key that a notification is about.
type changedKey struct {
	database int
	key      []byte
}

// messagesFor returns the notifications for a change.
func (e Events) messagesFor(change api.Change) (messages []*Message) {
	event, class := "set", setClass
	switch {
	case change.Expired:
		event, class = "expired", expiryClass
	case change.Deleted:
		event, class = "del", deleteClass
	}
	if !e.has(class) {
		return nil
	}
	add := func(channel, payload []byte) {
		about := &changedKey{database: change.Database, key: change.Key}
		messages = append(messages, &Message{Channel: channel, Payload: payload, about: about})
	}
	if e.has("K") {
		add(fmt.Appendf(nil, "__keyspace@%d__:%s", change.Database, change.Key), []byte(event))
	}
	if e.has("E") {
		add(fmt.Appendf(nil, "__keyevent@%d__:%s", change.Database, event), change.Key)
	}
	return messages
}

// isEventChannel reports whether a name begins like the channels of notifications.
func isEventChannel(name string) bool {
	return strings.HasPrefix(name, "__keyspace@") || strings.HasPrefix(name, "__keyevent@")
}

// mayReceiveEvents reports whether a subscription may match the channel of a notification.
func mayReceiveEvents(kind Kind, name []byte) bool {
	if kind != Pattern {
		return kind == Channel && isEventChannel(string(name))
	}
	literal := keyspace.LiteralPrefix(name)
	return strings.HasPrefix(literal, eventPrefix) || strings.HasPrefix(eventPrefix, literal)
}
