package main

import (
	"archive/zip"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/admin"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// unzipped is the content of a debug bundle, and what kvctl has said about it.
type unzipped struct {
	t        *testing.T
	files    map[string]string
	manifest admin.Manifest
	stderr   string
}

// unzip runs kvctl debug bundle, which must succeed.
func unzip(t *testing.T, run func(args ...string) result) unzipped {
	t.Helper()
	file := filepath.Join(t.TempDir(), "bundle.zip")
	must(t, "write an earlier bundle", os.WriteFile(file, []byte("earlier"), 0o644))
	got := run("debug", "bundle", file)
	if got.code != session.ExitOK {
		t.Fatalf("kvctl debug bundle: %+v", got)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the bundle is %v: %v", info, err)
	}
	archive, err := zip.OpenReader(file)
	must(t, "open the bundle", err)
	defer archive.Close()
	u := unzipped{t: t, files: map[string]string{}, stderr: got.stderr}
	for _, f := range archive.File {
		content, err := fs.ReadFile(archive, f.Name) // it rejects a name that leaves the folder
		must(t, "read "+f.Name, err)
		if strings.HasSuffix(f.Name, ".json") && !json.Valid(content) {
			t.Errorf("%s is not JSON: %s", f.Name, content)
		}
		u.files[f.Name] = string(content)
	}
	must(t, "decode the manifest", json.Unmarshal([]byte(u.files[admin.ManifestName]), &u.manifest))
	return u
}

func (o operator) bundle() unzipped {
	o.t.Helper()
	return unzip(o.t, func(args ...string) result { return o.try(o.t.Context(), "", args...) })
}

func (u unzipped) has(name, text string) {
	u.t.Helper()
	if !strings.Contains(u.files[name], text) {
		u.t.Errorf("%s lacks %q: %.2000s\n%s", name, text, u.files[name], u.stderr)
	}
}

func (u unzipped) hasReportsOf(ids ...string) {
	u.t.Helper()
	for _, id := range ids {
		folder := "nodes/" + id + "/"
		u.has(folder+"settings.json", fmt.Sprintf(`"NodeID": %q`, id))
		u.has(folder+"health.json", fmt.Sprintf(`"name": %q`, id))
		u.has(folder+"map.json", `"partitions"`)
		u.has(folder+"raft.json", `"term"`)
		u.has(folder+"metrics.txt", "clusterkit_lease_held")
		u.has(folder+"goroutines.txt", "goroutine profile: total")
	}
}

// lacks checks that the manifest and the terminal give the reason for a gap.
func (u unzipped) lacks(path, reason string) {
	u.t.Helper()
	for _, gap := range u.manifest.Missing {
		if gap.Path == path && strings.Contains(gap.Reason, reason) && strings.Contains(u.stderr, reason) && !u.manifest.Complete {
			return
		}
	}
	u.t.Errorf("%s is not missing because of %q: %+v\n%s", path, reason, u.manifest, u.stderr)
}

func (u unzipped) omits(secrets ...string) {
	u.t.Helper()
	for name, content := range u.files {
		for _, secret := range secrets {
			if strings.Contains(content, secret) {
				u.t.Errorf("%s contains %q", name, secret)
			}
		}
	}
}

func TestABundleHasNoKeyNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(4))
		for _, id := range c.IDs() {
			c.Store(id).Node().SetSlowRequest(time.Millisecond)
			for _, to := range c.IDs() {
				if to != id {
					c.SetDelay(id, to, 5*time.Millisecond)
				}
			}
		}
		root := operatorOf(t, c)
		r := c.Redis("node-1")
		for range 3 {
			root.run("set", "session:planted", "value")
			must(t, "SET", r.Set(t.Context(), "\xffplanted", "value", 0).Err())
			_ = r.SetRange(t.Context(), "large:planted", 1<<25, "x")
			_ = r.Eval(t.Context(), `error(redis.error_reply('LIMIT exceeded for ' .. KEYS[1]))`, []string{"rate:planted"})
		}
		<-time.After(2 * time.Second) // the rates of hot keys cover whole seconds
		root.says("slow", "session:planted")
		root.says("busy", "session:planted")
		root.says("status", "large:planted", "rate:planted")

		u := root.bundle()
		u.has("cluster/status.txt", `SETRANGE on key "(omitted)" was rejected 3 times`)
		u.has("cluster/slow.json", `"op": "set"`)
		u.omits("planted", base64.StdEncoding.EncodeToString([]byte("\xffplanted")))
	})
}

func TestBundleAndEventsOfAStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "the-join-token-of-the-cluster"
		c := kvtest.New(t, secure(threeNodes(4), joinToken))
		root := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		adminToken := root.createUser("ann", "--role", "admin")
		operatorToken := root.createUser("bob", "--role", "operator")
		root.run("set", "key", "planted-value")
		root.run("migration", "throttle", "--copies", "7")
		root.request(http.MethodPut, "/metadata/planted-key", `{"value":"planted-metadata"}`)
		checkBundleNeedsAnAdministrator(operatorOf(t, c, "KVCTL_TOKEN="+operatorToken))

		// As with containers, kvctl reaches only its endpoint.
		admin := operatorOf(t, c, "KVCTL_TOKEN="+adminToken, "KVCTL_ENDPOINTS=node-1:8080")
		onlyEndpoint := func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != "node-1:8080" {
				return nil, errors.New("no such host")
			}
			return admin.dial(ctx, network, address)
		}
		u := unzip(t, func(args ...string) result {
			var out transcript
			code := run(t.Context(), args, admin.getenv, onlyEndpoint, strings.NewReader(""), &out, &out)
			return result{code: code, stderr: out.String()}
		})
		u.hasReportsOf("node-1", "node-2", "node-3")
		if !u.manifest.Complete {
			t.Errorf("the bundle of a healthy cluster is incomplete: %+v", u.manifest)
		}
		u.has("nodes/node-2/slow.json", `"threshold_seconds"`)
		u.has("cluster/busy.json", `"clients"`)
		u.has("nodes/node-2/settings.json", `"Token": "(secret)"`)
		u.has("nodes/node-2/settings.json", `"SlowRequest"`)
		u.has("nodes/node-2/migrations.json", `"node": "node-2"`)
		u.has("cluster/status.txt", "4 healthy")
		u.has("cluster/settings.json", `"replication_factor": 3`)
		u.has("cluster/settings.json", `\"copies\":7`)
		u.omits("planted", joinToken, adminToken, operatorToken, fmt.Sprintf("%x", sha256.Sum256([]byte(adminToken))), "PRIVATE KEY")

		admin = operatorOf(t, c, "KVCTL_TOKEN="+adminToken)
		c.Kill("node-1")
		c.Eventually("the event", func() bool { return strings.Contains(admin.run("events"), "node-1 is down") })
		c.Kill("node-2")
		c.Eventually("the loss of the quorum", func() bool {
			return strings.Contains(admin.try(t.Context(), "", "status").stdout, "has no leader")
		})
		admin.says("events", "node-1 is down", "No response from node-1, node-2")
		u = admin.bundle()
		u.hasReportsOf("node-3")
		u.has("cluster/status.txt", "has no leader")
		u.has("cluster/events.json", "node-1 is down")
		u.lacks("nodes/node-1/", "the node is down")
		u.lacks("nodes/node-2/", "node-2:8080")
		u.lacks("cluster/events.json", "no data from node-1, node-2")
		c.Eventually("the end of the lease", func() bool { return !c.Node("node-3").HoldsLease() })
		failsWithoutBundle(operatorOf(t, c, "KVCTL_TOKEN="+operatorToken), session.ExitUnavailable)
		admin.bundle().hasReportsOf("node-3")

		c.Kill("node-3")
		failsWithoutBundle(root, session.ExitUnavailable)

		// A node that restarts without a quorum has no map.
		c.Restart("node-3")
		u = root.bundle()
		u.has("nodes/node-3/goroutines.txt", "goroutine profile: total")
		u.has("nodes/node-3/settings.json", `"NodeID": "node-3"`)
		u.lacks("nodes/", "only the endpoints are included")
		u.lacks("cluster/events.json", "only the events that node-3 has seen")
	})
}

func checkBundleNeedsAnAdministrator(o operator) {
	failsWithoutBundle(o, session.ExitAuthentication)
	for _, path := range []string{"/clusterkit/debug/settings", "/clusterkit/debug/goroutines?node=node-2"} {
		if status, body := o.request(http.MethodGet, path, ""); status != http.StatusForbidden {
			o.t.Errorf("GET %s as an operator: %d %.200s", path, status, body)
		}
	}
}

func failsWithoutBundle(o operator, code int) {
	o.t.Helper()
	dir := o.t.TempDir()
	got := o.try(o.t.Context(), "", "debug", "bundle", filepath.Join(dir, "bundle.zip"))
	if left, _ := os.ReadDir(dir); got.code != code || len(left) > 0 {
		o.t.Errorf("%+v with the files %v, want exit code %d and no file", got, left, code)
	}
}

func TestBundleOfALibraryApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 2},
			Options: func(o *clusterkit.Options) {
				o.Token = libraryToken
				o.Insecure = true // clustertest asks the nodes without the token
			},
			Prepare: func(ck *clusterkit.ClusterKit) {
				ck.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the application got %s", r.URL) })
				control.Of(ck).HandleWarnings(func() []string { return []string{"the hook keeps failing: duplicate row planted"} })
			},
		})
		must(t, "set metadata", c.Node("node-1").SetMetadata(t.Context(), "planted", "planted"))
		u := libraryOperator(t, c, libraryToken).bundle()
		u.hasReportsOf("node-1", "node-2", "node-3")
		u.has("cluster/status.txt", "the hook keeps failing")
		u.has("nodes/node-2/health.json", "the hook keeps failing")
		u.omits("planted", libraryToken)
		if !u.manifest.Complete {
			t.Errorf("the bundle is incomplete: %s", u.stderr)
		}
	})
}

// The endpoint reaches no other node, so kvctl asks them at their advertised addresses.
func TestBundleOfBrokenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		fakeNode := func(id string, handlers map[string]http.HandlerFunc) string {
			mux := http.NewServeMux()
			mux.Handle("/health", reply(fmt.Sprintf(`{"node_id":%q}`, id)))
			mux.HandleFunc("/clusterkit/debug/ping", func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Query().Get(kvwire.QueryNode) != id {
					refuse(w, api.Errorf(api.CodeUnavailable, "%s cannot reach that node", id))
					return
				}
				fmt.Fprintf(w, `{"node_id":%q}`, id)
			})
			mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
				refuse(w, api.Errorf(api.CodeNotFound, "no such endpoint"))
			})
			for pattern, h := range handlers {
				mux.Handle(pattern, h)
			}
			return serve(t, mux.ServeHTTP)
		}
		silent := serve(t, hang)
		broken := fakeNode("..", map[string]http.HandlerFunc{
			"/clusterkit/debug/metrics": hang,
			"/clusterkit/debug/health":  reply(`{"warnings":["cannot reach s3://ann:planted@bucket"]}`),
			"/clusterkit/debug/raft":    reply("<html>"),
			"/v1/migrations": func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", "100")
				w.Write([]byte("{}"))
			},
		})
		nodes := fmt.Sprintf(`{"leader":"n1","nodes":[{"id":"n1"},{"id":"..","ip":%q},{"id":"../a\nb","ip":%q,"alive":true},{"id":"replaced","ip":%[1]q}]}`, broken, silent)
		endpoint := fakeNode("n1", map[string]http.HandlerFunc{
			"/cluster":                  reply(nodes),
			"/clusterkit/debug/metrics": reply("up 1\n"),
			"/v1/busy":                  reply(`{"clients":[],"missing":[{"node":"replaced"}]}`),
		})

		u := unzip(t, func(args ...string) result { return kvctlRun(t, "", append(args, "--endpoints", endpoint)...) })
		u.has("nodes/n1/metrics.txt", "up 1")
		u.has("nodes/%2E%2E/health.json", "s3://(secret)@bucket")
		u.has("cluster/busy.json", `"clients"`)
		u.lacks("cluster/busy.json", "no data from replaced")
		u.lacks("cluster/slow.json", "no such endpoint")
		u.lacks("nodes/n1/goroutines.txt", "no such endpoint")
		u.lacks("nodes/%2E%2E/metrics.txt", "no response within 10s")
		u.lacks("nodes/%2E%2E/raft.json", "not JSON")
		u.lacks("nodes/%2E%2E/migrations.json", "incomplete")
		u.lacks("nodes/%2E%2E%2Fa%0Ab/", "n1 cannot reach that node")
		u.lacks("nodes/replaced/", "n1 cannot reach that node")
	})
}

func TestBundleRejectsOtherTargets(t *testing.T) {
	dir := t.TempDir()
	for _, file := range []string{"", "-", dir, filepath.Join(dir, "missing", "bundle.zip")} {
		if got := kvctlRun(t, "", "debug", "bundle", file); got.code != session.ExitUsage || !strings.Contains(got.stderr, "FILE is") {
			t.Errorf("%q: %+v", file, got)
		}
	}
}
