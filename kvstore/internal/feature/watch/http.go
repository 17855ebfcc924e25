package watch

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the route of [kvwire.PathWatch].
func (wr *Watcher) Routes() []rest.Route {
	return []rest.Route{{
		Path:    kvwire.PathWatch,
		Methods: []rest.Method{rest.Get(wr.getEvents, kvwire.QueryPrefix, kvwire.QueryCursor, kvwire.QueryDatabase)},
		Lasts:   httpkit.IsRead,
		Recheck: mayKeepWatching,
	}}
}

// mayKeepWatching returns an error if the user may no longer read the keys that it watches.
func mayKeepWatching(r *http.Request, rights rest.Permissions) error {
	query := r.URL.Query()
	db, _ := strconv.Atoi(query.Get(kvwire.QueryDatabase)) // the handler refuses what is no number
	return rights.CheckPrefix(api.RoleReadOnly, db, []byte(query.Get(kvwire.QueryPrefix)))
}

// getEvents sends the changes of keys as server-sent events until the client disconnects.
func (wr *Watcher) getEvents(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	out := http.NewResponseController(w)
	db, err := rest.Database(query)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	subscription := Subscription{
		Database: db,
		Prefix:   []byte(query.Get(kvwire.QueryPrefix)),
		Cursor:   cmp.Or(r.Header.Get("Last-Event-ID"), query.Get(kvwire.QueryCursor)),
	}
	session := access.From(r.Context())
	if err := session.CheckPrefix(api.RoleReadOnly, subscription.Database, subscription.Prefix); err != nil {
		rest.Fail(w, err)
		return
	}
	begun := false
	err = wr.Watch(r.Context(), subscription, func(e api.WatchEvent) error {
		if err := session.CheckPrefix(api.RoleReadOnly, subscription.Database, subscription.Prefix); err != nil { // the rights may have changed
			return err
		}
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "text/event-stream")
			w.Header().Set("Cache-Control", "no-store")
			w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back
		}
		return errors.Join(
			httpkit.RenewDeadline(w, 0),
			wr.encoder.writeEvent(w, e),
			out.Flush())
	})
	if !begun {
		rest.Fail(w, err)
		return
	}
	if e := (*api.Error)(nil); errors.As(err, &e) {
		data, _ := api.Marshal(api.ErrorBody{Error: e}) // plain data can always be encoded
		_ = writeAll(w, "event: error\ndata: %s\n\n", data)
	}
}

func writeAll(w io.Writer, format string, args ...any) error {
	_, err := fmt.Fprintf(w, format, args...)
	return err
}
