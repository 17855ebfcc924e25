package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// forwardReportTimeout limits the request for the report of another node. It leaves time to send the error.
const forwardReportTimeout = httpkit.ResponseTimeout - time.Second

// debug returns one report of this node, or of the node that the request names.
func (a *API) debug(w *Responder, r *http.Request) error {
	report := diagnostic.Report(PathVar(r, "report"))
	serveOwn, known := a.reports()[report]
	if !known {
		return Error{Code: fault.CodeNotFound, Message: fmt.Sprintf("there is no report %.40q: GET /openapi.json lists the reports", report)}
	}
	w.Header().Set("Cache-Control", "no-store")
	nodeID := r.URL.Query().Get(diagnostic.QueryNode)
	if nodeID == "" || nodeID == a.nodeID {
		return serveOwn(w, r)
	}
	return a.forwardReport(w, r, nodeID, report)
}

func (a *API) reports() map[diagnostic.Report]Endpoint {
	return map[diagnostic.Report]Endpoint{
		diagnostic.Ping:       a.health,
		diagnostic.Health:     a.healthDetailed,
		diagnostic.Raft:       a.consensusStats,
		diagnostic.Metrics:    a.metrics,
		diagnostic.Map:        a.mapReport,
		diagnostic.Config:     a.settingsReport,
		diagnostic.Goroutines: goroutineReport,
	}
}

// mapReport returns the map without its metadata, which has the application's values and the store's token hashes.
func (a *API) mapReport(w *Responder, _ *http.Request) error {
	m := a.node.Map()
	if m == nil {
		return a.errNoMap()
	}
	report := *m
	report.Metadata = nil
	return w.JSON(http.StatusOK, &report)
}

type settingsAnswer struct {
	Version  string                       `json:"version"`
	Go       string                       `json:"go"`
	Platform string                       `json:"platform"`
	Time     time.Time                    `json:"time"`
	Settings map[string]map[string]string `json:"settings"`
}

func (a *API) settingsReport(w *Responder, _ *http.Request) error {
	return w.JSON(http.StatusOK, settingsAnswer{
		Version:  diagnostic.Version(),
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Time:     time.Now(),
		Settings: a.settings.All(),
	})
}

func goroutineReport(w *Responder, _ *http.Request) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write(diagnostic.GoroutineProfile()) // it fails only if the client has disconnected
	return nil
}

// forwardReport passes on the response of another node. It also asks a node that is down according to
// the map, because that node may only have lost its session.
func (a *API) forwardReport(w *Responder, r *http.Request, nodeID string, report diagnostic.Report) error {
	m := a.node.Map()
	if m == nil {
		return a.errNoMap()
	}
	n, unknown := state.NodeAt(m, nodeID)
	if n == nil {
		return unknown.Err()
	}
	unreachable := func(err error) error {
		return Error{Code: fault.CodeNotReady, Message: fmt.Sprintf("%s cannot reach %s: %v", a.nodeID, n.ID, err)}
	}

	ctx, cancel := context.WithTimeout(r.Context(), forwardReportTimeout)
	defer cancel()
	if err := a.checkAddress(ctx, m, n); err != nil {
		return unreachable(err)
	}
	resp, err := reportEndpoint.Open(ctx, a.client, n.IP, report)
	if refusal, ok := errors.AsType[*peer.Refusal](err); ok {
		httpkit.WriteJSON(w, refusal.Status, refusal.Body)
		return nil
	}
	if err != nil {
		return unreachable(err)
	}
	defer resp.Close()
	w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
	w.WriteHeader(resp.Status)
	if _, err := io.Copy(w, resp); err != nil {
		panic(http.ErrAbortHandler) // otherwise the client would take a part for the whole
	}
	return nil
}

// checkAddress returns an error if a node does not respond, or if another server has taken its address.
func (a *API) checkAddress(ctx context.Context, m *topology.Map, n *topology.Node) error {
	found, err := nameplateEndpoint.Call(ctx, a.client, n.IP, peer.None{})
	if err == nil {
		err = found.Check(m.ClusterUUID, []topology.Node{*n})
	}
	if err != nil {
		return fmt.Errorf("%s: %w", n.IP, err)
	}
	return nil
}
