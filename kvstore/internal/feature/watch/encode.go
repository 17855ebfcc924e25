package watch

import (
	"io"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// One write may reach thousands of watches at once, and each of their clients may read slowly. So a watch
// encodes one change at a time, and the watches that are sending a large one share its JSON.

// sharedFrom is the size of a value from which its JSON is shared.
const sharedFrom = 4 << 10

// encoder writes the events of all watches of a node. It is safe for concurrent use.
type encoder struct {
	mu sync.Mutex
	// sending has the large changes that at least one watch is writing.
	sending map[changeID]*sharedJSON
}

// changeID is equal for the copies of a change that the hub has given to several watches.
type changeID struct {
	value   *byte
	key     string
	version string
	ttl     int64
}

// sharedJSON is the encoding of a change. The first of its writers makes it.
type sharedJSON struct {
	encode  func() ([]byte, error)
	writers int
}

// writeEvent writes a server-sent event. Its data are the JSON of the event.
func (e *encoder) writeEvent(w io.Writer, event api.WatchEvent) error {
	cursor, err := api.Marshal(event.Cursor)
	if err != nil {
		return err
	}
	if err := writeAll(w, "id: %s\ndata: {\"number\":%d,\"changes\":[", event.Cursor, event.Number); err != nil {
		return err
	}
	for i, change := range event.Changes {
		if i > 0 {
			if err := writeAll(w, ","); err != nil {
				return err
			}
		}
		if err := e.writeChange(w, change); err != nil {
			return err
		}
	}
	return writeAll(w, "],\"cursor\":%s}\n\n", cursor)
}

func (e *encoder) writeChange(w io.Writer, change api.Change) error {
	encode := change.MarshalJSON
	if len(change.Value) >= sharedFrom {
		id := changeID{value: &change.Value[0], key: string(change.Key), version: change.Version, ttl: change.TTL}
		encode = e.share(id, encode)
		defer e.release(id)
	}
	text, err := encode()
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}

// share returns a function that calls encode only once for all writers of a change, until they have released it.
func (e *encoder) share(id changeID, encode func() ([]byte, error)) func() ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.sending == nil {
		e.sending = map[changeID]*sharedJSON{}
	}
	if e.sending[id] == nil {
		e.sending[id] = &sharedJSON{encode: sync.OnceValues(encode)}
	}
	e.sending[id].writers++
	return e.sending[id].encode
}

func (e *encoder) release(id changeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sending[id].writers--
	if e.sending[id].writers == 0 {
		delete(e.sending, id)
	}
}
