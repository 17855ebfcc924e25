package clusterview

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptrace"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// pathCluster names the cluster and its members.
	pathCluster = "/cluster"
	// pathStore is for proxies that pass only the store's API. It has no route, but the header of the
	// error names the cluster.
	pathStore = "/v1/"

	maxReportBytes = 16 << 20
)

// report is what one address has said about its cluster.
type report struct {
	addr string
	// resolved is the IP address and port to which addr led.
	resolved string
	askedAt  time.Time
	// err is why there was no response. Otherwise status is its HTTP status.
	err    error
	status int

	// uuid is "" if the response names no cluster.
	uuid      string
	version   uint64
	hasLeader bool
	members   []string
	// checksHeader is set if the node knows [kvwire.HeaderCluster]. An application without the store does not.
	checksHeader bool
}

// ask returns the report of an address.
func (v *View) ask(ctx context.Context, addr string) report {
	// A proxy that was reloaded, or a DNS name that was changed, leads elsewhere only on a new connection.
	v.mu.Lock()
	keepAlive := v.knowledge.nodeAddrs[canonical(addr)]
	v.mu.Unlock()

	r := v.connector.fetch(ctx, addr, pathCluster, keepAlive)
	if r.err == nil && r.uuid == "" && r.status < http.StatusInternalServerError {
		r = v.connector.fetch(ctx, addr, pathStore, keepAlive)
	}
	return v.confirmed(ctx, r)
}

// fetch requests a report from one path.
func (c *connector) fetch(ctx context.Context, addr, path string, keepAlive bool) report {
	r := report{addr: addr, askedAt: time.Now()}
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		if remote := info.Conn.RemoteAddr(); remote != nil {
			r.resolved = remote.String()
		}
	}}
	req, err := c.reportRequest(httptrace.WithClientTrace(Untraced(ctx), trace), addr, path)
	if err != nil {
		r.err = err
		return r
	}
	req.Close = !keepAlive
	resp, err := c.reports.RoundTrip(req)
	if err != nil {
		r.err = cmp.Or(c.names.Unresolved(addr), context.Cause(ctx), hostport.ExplainNotHTTP(err))
		return r
	}
	defer resp.Body.Close()
	r.err = r.decode(resp)
	return r
}

func (c *connector) reportRequest(ctx context.Context, addr, path string) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.scheme+"://"+addr+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set(kvwire.HeaderAPIVersion, api.Version)
	req.Header.Set(kvwire.HeaderCluster, kvwire.AnyCluster)
	c.login.Authorize(req.Header)
	return req, nil
}

// decode fills in the report from a response. It returns an error only if the response is incomplete.
func (r *report) decode(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxReportBytes))
	if err != nil {
		return err
	}
	var cluster struct {
		UUID    string `json:"cluster_uuid"`
		Version uint64 `json:"version"`
		Leader  string `json:"leader"`
		Nodes   []struct {
			Addr string `json:"ip"`
		} `json:"nodes"`
	}
	_ = json.Unmarshal(body, &cluster) // any other body, such as the error page of a proxy, names no cluster

	inHeader := resp.Header.Get(kvwire.HeaderCluster)
	r.status = resp.StatusCode
	r.uuid = cmp.Or(inHeader, cluster.UUID)
	r.checksHeader = inHeader != ""
	r.version = cluster.Version
	r.hasLeader = cluster.Leader != ""
	for _, node := range cluster.Nodes {
		r.members = append(r.members, node.Addr)
	}
	return nil
}

// Untraced hides the [httptrace.ClientTrace] of a context. Its hooks would take an auxiliary request
// for the caller's own, and report that as sent.
func Untraced(ctx context.Context) context.Context { return untraced{ctx} }

type untraced struct{ context.Context }

func (u untraced) Value(key any) any {
	value := u.Context.Value(key)
	if _, isTrace := value.(*httptrace.ClientTrace); isTrace {
		return nil
	}
	return value
}
