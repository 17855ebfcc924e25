package kvstore

import (
	"context"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// legacyChoice explains the setting that a converted cluster needs.
const legacyChoice = "this cluster was converted from release 0.0.1, so it rejects JSON requests that specify no API version: " +
	"on every node, set LEGACY_JSON=true if these clients use base64 for keys and values (release 0.0.1), or LEGACY_JSON=false if they use text (release 0.1.0)"

// SetLegacyJSON changes [Options.LegacyJSON].
func (n *Node) SetLegacyJSON(legacy *bool) {
	if legacy != nil {
		legacy = new(*legacy)
		n.recordOption("LegacyJSON", *legacy)
	} else {
		n.recordOption("LegacyJSON", "")
	}
	previous := n.legacyJSON.Swap(legacy)
	if previous != nil {
		n.logLegacyWarnings()
	}
}

// assumeLegacy reports whether a request that names no API version has version 0. It returns
// an error if the node cannot know.
func (n *Node) assumeLegacy(r *http.Request) (bool, error) {
	setting := n.legacyJSON.Load()
	m := n.ck.Map()
	switch {
	case !n.ck.Converted() && n.forwardedWithoutVersion(r): // a converted cluster has no such nodes
		return false, nil
	case setting != nil && *setting && startsTextBackup(r):
		return false, api.Errorf(api.CodeBadRequest, "this client of release 0.1.0 expects text, but the node has LEGACY_JSON=true: upgrade the client, or send the header %s", api.HeaderAPIVersion)
	case setting != nil:
		return *setting, nil
	case m == nil:
		return false, route.ErrNoMap(n.ck)
	case n.ck.Converted():
		// Old clients would take a new error code for an unknown outcome.
		return false, api.Errorf(api.CodeBadRequest, "nothing was executed: %s. Or upgrade the client, or send the header %s: %s with text", legacyChoice, api.HeaderAPIVersion, api.Version)
	default:
		return false, nil
	}
}

// forwardedWithoutVersion reports whether a node of release 0.1.0 has forwarded the
// request, which then has text. Clients can set [api.HeaderNoForward] too, and without a
// token they all count as nodes. So the other headers must match that release as well.
func (n *Node) forwardedWithoutVersion(r *http.Request) bool {
	h := r.Header
	return h.Get(api.HeaderNoForward) == "1" && n.ck.FromNode(r) &&
		(r.URL.Path == api.PathBatch || r.URL.Path == api.PathScan) &&
		h.Get("Content-Type") == "" && likeOurPrograms(r)
}

// startsTextBackup recognizes the Go client of release 0.1.0 when it scans one partition,
// which that of 0.0.1 cannot do. Its backup would store base64 as the data, without an error.
func startsTextBackup(r *http.Request) bool {
	return r.URL.Path == api.PathScan && r.URL.Query().Has(api.QueryPartition) &&
		r.Header.Get("Accept-Encoding") == "" && likeOurPrograms(r)
}

// likeOurPrograms reports whether a request has the headers of all released clients and nodes.
func likeOurPrograms(r *http.Request) bool {
	return r.Header.Get(api.HeaderTimeout) != "" && strings.HasPrefix(r.UserAgent(), "Go-http-client/")
}

func (n *Node) legacyWarnings() []string {
	if n.legacyJSON.Load() != nil || !n.ck.Converted() {
		return nil
	}
	return []string{legacyChoice}
}

func (n *Node) logLegacyWarnings() {
	for _, warning := range n.legacyWarnings() {
		n.log.Warn(warning)
	}
}

// warnIfConverted reports a missing setting in the status, and in the log as soon as the
// node has the map of a converted cluster.
func (n *Node) warnIfConverted() {
	n.AddWarnings(n.legacyWarnings)
	ctx, cancel := context.WithCancel(context.Background())
	n.http.RegisterOnShutdown(cancel)
	n.serving.Go(func() {
		defer cancel()
		firstMap := <-n.ck.Watch(ctx)
		if firstMap != nil {
			n.logLegacyWarnings()
		}
	})
}
