package httpapi

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// maxWait limits how long a request may wait for a newer map.
const maxWait = time.Minute

// mapView is the state that a response is built from. Equal views lead to equal
// responses, on all nodes.
type mapView struct {
	m *topology.Map
	// leader and voters are empty if the response does not contain them. They change
	// without a new version of the map.
	leader string
	voters []string
}

// tag identifies a view. Its text is the ETag "cluster:version:leader:voters", without the
// last parts if the view lacks them.
type tag struct {
	cluster string
	version uint64
	// raft is the leader, and a checksum of the voters.
	raft string
}

func (s mapView) tag() tag {
	t := tag{s.m.ClusterUUID, s.m.Version, s.leader}
	if len(s.voters) > 0 {
		t.raft += fmt.Sprintf(":%08x", crc32.ChecksumIEEE([]byte(strings.Join(s.voters, " "))))
	}
	return t
}

func (t tag) String() string {
	name := t.cluster + ":" + strconv.FormatUint(t.version, 10)
	if t.raft != "" {
		name += ":" + t.raft
	}
	return `"` + name + `"`
}

// parseTag returns false if s is not a tag of this API.
func parseTag(s string) (tag, bool) {
	s, quoted := strings.CutPrefix(strings.TrimPrefix(strings.TrimSpace(s), "W/"), `"`)
	s, closed := strings.CutSuffix(s, `"`)
	cluster, rest, _ := strings.Cut(s, ":")
	number, raft, _ := strings.Cut(rest, ":")
	version, err := strconv.ParseUint(number, 10, 64)
	return tag{cluster, version, raft}, quoted && closed && err == nil
}

// covers reports whether a client with t needs no response for other, because other is
// the same or older. So a client never gets an older map than before.
func (t tag) covers(other tag) bool {
	return t.cluster == other.cluster && (t.version > other.version || t == other)
}

// condition contains what the client already has, and how long it waits for something
// newer.
type condition struct {
	tags []tag
	// version is the map version from the query, or nil.
	version *uint64
	wait    time.Duration
}

// parseCondition reads If-None-Match and the parameters wait and version. The version
// counts only without the header.
func parseCondition(r *http.Request) (condition, error) {
	var c condition
	for value := range strings.SplitSeq(strings.Join(r.Header.Values("If-None-Match"), ","), ",") {
		if t, ok := parseTag(value); ok {
			c.tags = append(c.tags, t)
		}
	}
	if value := r.URL.Query().Get("version"); value != "" {
		version, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			return c, fmt.Errorf("%w: the parameter version is %q: use a map version, which is a whole number", fault.ErrBadRequest, value)
		}
		c.version = &version
	}
	var err error
	c.wait, err = Duration(r, "wait", 0, maxWait)
	return c, err
}

// covered reports whether the client already has this view or a newer one, and returns
// its tag.
func (c condition) covered(s mapView) (tag, bool) {
	if len(c.tags) == 0 && c.version != nil {
		return s.tag(), *c.version >= s.m.Version
	}
	i := slices.IndexFunc(c.tags, func(t tag) bool { return t.covers(s.tag()) })
	if i < 0 {
		return tag{}, false
	}
	return c.tags[i], true
}

// await waits until there is a view that is newer than what the client has, and
// returns it. At the end of the wait, or if the client disconnects, it returns the last
// one, with covered set to true and the client's tag. A change of only the leader or
// the voters does not end the wait.
func (a *API) await(r *http.Request, c condition, look func() mapView) (s mapView, by tag, covered bool, err error) {
	a.Requests.Waiting.Add(1)
	defer a.Requests.Waiting.Add(-1)
	end := time.NewTimer(c.wait)
	defer end.Stop()
	for last := c.wait == 0; ; {
		changed := a.Changed.Next()
		s = look()
		if s.m != nil {
			by, covered = c.covered(s)
		}
		switch {
		case s.m != nil && (last || !covered):
			return s, by, covered, nil
		case last:
			return s, by, covered, a.errNoMap()
		}
		select {
		case <-changed:
		case <-end.C:
			last = true
		case <-r.Context().Done():
			last = true
		case <-a.polls.Done():
			return s, by, covered, fault.ErrStopped
		}
	}
}

// view responds with a part of the map. The response is built once for all clients.
func (a *API) view(show func(mapView) any) Endpoint {
	return a.cached(false, show)
}

// viewWithLeader is like view, for responses that also contain the leader and the voters.
func (a *API) viewWithLeader(show func(mapView) any) Endpoint {
	return a.cached(true, show)
}

func (a *API) cached(withLeader bool, show func(mapView) any) Endpoint {
	var latest rendering
	return a.polled(withLeader, func(_ *http.Request, s mapView) ([]byte, error) {
		return latest.of(s, show)
	})
}

// viewOf responds with something that depends on the map and on the request.
func (a *API) viewOf(show func(*http.Request, *topology.Map) (any, error)) Endpoint {
	return a.polled(false, func(r *http.Request, s mapView) ([]byte, error) {
		body, err := show(r, s.m)
		if err != nil {
			return nil, err
		}
		return Marshal(body)
	})
}

func (a *API) polled(withLeader bool, body func(*http.Request, mapView) ([]byte, error)) Endpoint {
	look := func() mapView {
		s := mapView{m: a.node.Map()}
		if withLeader && s.m != nil {
			s.leader, _ = a.node.LeaderNode()
			s.voters = voters.NodeIDs(s.m, a.addressBook.Servers())
		}
		return s
	}
	return func(w *Responder, r *http.Request) error {
		c, err := parseCondition(r)
		if err != nil {
			return err
		}
		w.Within(c.wait)
		s, by, covered, err := a.await(r, c, look)
		if err != nil {
			return err
		}
		if covered {
			setTag(w, by)
			w.WriteHeader(http.StatusNotModified)
			return nil
		}
		encoded, err := body(r, s)
		if err != nil {
			return err
		}
		setTag(w, s.tag())
		httpkit.WriteJSON(w, http.StatusOK, encoded)
		return nil
	}
}

// setTag sets the ETag. Caches must check with the server before they use the response.
func setTag(w *Responder, t tag) {
	w.Header().Set("ETag", t.String())
	w.Header().Set("Cache-Control", "no-cache")
}

// rendering caches a response, because many clients ask for it at the same time when
// the map has changed.
type rendering struct {
	mu   sync.Mutex
	tag  tag
	body []byte
}

func (l *rendering) of(s mapView, show func(mapView) any) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.body != nil && l.tag == s.tag() {
		return l.body, nil
	}
	body, err := Marshal(show(s))
	if err != nil {
		return nil, err
	}
	l.tag, l.body = s.tag(), body
	return body, nil
}

// errNoMap returns [fault.ErrNotReady] for a response. It adds the cause if that is known.
func (a *API) errNoMap() error {
	if err := a.node.CheckMajority(); err != nil {
		return fmt.Errorf("%w: %s", fault.ErrNotReady, err.Error()) // wrapping would change the code
	}
	return fault.ErrNotReady
}
