package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// watch sends the changes of keys as server-sent events until the client disconnects.
func (s server) watch(w http.ResponseWriter, r *http.Request) {
	query, out := r.URL.Query(), http.NewResponseController(w)
	db, err := database(query)
	if err != nil {
		Fail(w, err)
		return
	}
	req := watch.Subscription{
		Database: db,
		Prefix:   []byte(query.Get(api.QueryPrefix)),
		Cursor:   cmp.Or(r.Header.Get("Last-Event-ID"), query.Get(api.QueryCursor)),
	}
	begun := false
	err = s.store.Watch(r.Context(), req, func(e api.WatchEvent) error {
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "text/event-stream")
			w.Header().Set("Cache-Control", "no-store")
			w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back
		}
		data, err := api.Marshal(e)
		if err != nil {
			return err
		}
		return errors.Join(
			ignoreUnsupported(out.SetWriteDeadline(time.Now().Add(answerTimeout))),
			writeAll(w, "id: %s\ndata: %s\n\n", e.Cursor, data),
			out.Flush())
	})
	if !begun {
		Fail(w, err)
		return
	}
	if e := (*api.Error)(nil); errors.As(err, &e) {
		data, _ := api.Marshal(api.ErrorBody{Error: e}) // plain data can always be encoded
		_ = writeAll(w, "event: error\ndata: %s\n\n", data)
	}
}

func writeAll(w http.ResponseWriter, format string, args ...any) error {
	_, err := fmt.Fprintf(w, format, args...)
	return err
}

func ignoreUnsupported(err error) error {
	if errors.Is(err, http.ErrNotSupported) {
		return nil
	}
	return err
}
