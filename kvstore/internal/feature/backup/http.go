package backup

import (
	"net/http"
	"strconv"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxChangesJSON is enough for a range in each partition of the largest cluster.
const maxChangesJSON = 256 * topology.MaxPartitions

// Routes returns the routes that a backup needs to reach one moment, and those that restore collections.
func (s *Service) Routes() []rest.Route {
	return []rest.Route{
		s.leaseRoute(),
		{
			Path:    kvwire.PathCut,
			Methods: []rest.Method{rest.Get(s.getCut)},
		},
		{
			Path:    kvwire.PathChanges,
			Methods: []rest.Method{rest.Post(s.postChanges).With(httpkit.ReadOnly)},
			Role:    api.RoleReadOnly, // it only reads, although it is a POST
		},
		{
			Path:    kvwire.PathLoad,
			Methods: []rest.Method{rest.Post(s.postLoad, kvwire.QueryDatabase).With(httpkit.Idempotent)},
			Role:    api.RoleReadOnly, // the router checks the rights for each key
		},
		{
			Path:    kvwire.PathDigests,
			Methods: []rest.Method{rest.Post(s.postDigests, kvwire.QueryDatabase).With(httpkit.ReadOnly)},
			Role:    api.RoleReadOnly,
		},
	}
}

func (s *Service) getCut(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	cut, err := s.Cut(r.Context())
	rest.Respond(w, cut, err)
}

func (s *Service) postChanges(w http.ResponseWriter, r *http.Request) {
	text, err := rest.ReadBody(w, r, maxChangesJSON)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	req, err := decodeChangesRequest(text)
	if err != nil {
		const example = `{"logs":[{"partition":0,"after":{"epoch":1,"lsn":7}}]}`
		rest.Fail(w, api.Errorf(api.CodeBadRequest, "body: %v: send JSON like %s", err, example))
		return
	}
	if err := checkSelection(access.From(r.Context()), req); err != nil {
		rest.Fail(w, err)
		return
	}
	w.Header().Add("Vary", "Accept")
	endpoint := logsFor(r)
	answer, err := s.changes(r.Context(), endpoint, req)
	if err != nil || endpoint != binaryLogs {
		rest.Respond(w, answer, err)
		return
	}
	body := message.EncodeChanges(answer.Logs)
	w.Header().Set("Content-Type", kvwire.ChangesType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // it fails only if the client has disconnected
}

func decodeChangesRequest(text []byte) (api.ChangesRequest, error) {
	var req api.ChangesRequest
	if err := httpkit.CheckLists(text, topology.MaxPartitions); err != nil {
		return req, err
	}
	err := api.Unmarshal(text, &req)
	return req, err
}
