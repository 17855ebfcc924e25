package route_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/batch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// primary is a fake node of release 1001d72, whose answers the test determines.
type primary struct {
	http.Handler
	// executed counts the requests that were read completely.
	executed atomic.Int32
}

// newPrimary returns a primary that passes its nth request, counted from 1, to
// answer. If answer returns false, the primary closes the connection.
func newPrimary(t *testing.T, answer func(n int, w http.ResponseWriter, r *http.Request, body string) bool) *primary {
	t.Helper()
	p := &primary{}
	p.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, api.PathKV) && r.URL.Path != api.PathBatch {
			http.NotFound(w, r) // replication requests, which this fake does not support
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Errorf("the request was cut: %v", err)
		}
		if !answer(int(p.executed.Add(1)), w, r, string(body)) {
			panic(http.ErrAbortHandler)
		}
	})
	return p
}

// primaryAddr is the first address of the primary.
const primaryAddr = "b:8080"

// listen serves the primary as node b, until the test ends.
func (p *primary) listen(t *testing.T, c *storetest.Control, addr string) {
	t.Helper()
	host := c.Network.Attach("b")
	l, err := host.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: p, ReadHeaderTimeout: await.Timeout}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(host.Kill)
}

// accept responds that a batch of one command was executed.
func accept(w http.ResponseWriter, version string) {
	_ = json.NewEncoder(w).Encode(api.BatchAnswer{Results: []api.Result{{Version: version}}})
}

// found responds to a get.
func found(w http.ResponseWriter, value []byte) {
	_ = json.NewEncoder(w).Encode(api.BatchAnswer{Results: []api.Result{{Found: true, Value: value, Version: "4.17"}}})
}

// refuse responds with an error of the API.
func refuse(w http.ResponseWriter, code api.Code) {
	w.WriteHeader(code.Status())
	_ = json.NewEncoder(w).Encode(api.ErrorBody{Error: api.Errorf(code, "because")})
}

// routerTo returns a router on a node whose map has p as the only primary. If p is nil, the address
// of the primary refuses connections.
func routerTo(t *testing.T, p *primary) (*batch.Runner, *storetest.Node) {
	t.Helper()
	c := storetest.NewControl(t, 1, "b", "a")
	if p == nil {
		c.Network.Attach("b")
	} else {
		p.listen(t, c, primaryAddr)
	}
	a := storetest.NewNode(t, c, "a")
	a.Start()
	c.OpenSession("b", primaryAddr, 1)
	return a.Batches, a
}

func TestForwardedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "a/../b?c#%2F\x00"
		p := newPrimary(t, func(_ int, w http.ResponseWriter, r *http.Request, body string) bool {
			if r.Header.Get(api.HeaderNoForward) == "" {
				t.Error("a forwarded request may be forwarded again")
			}
			var b api.Batch
			if err := json.Unmarshal([]byte(body), &b); err != nil || len(b.Commands) != 1 {
				t.Errorf("%s with the body %q: %v", r.Method, body, err)
				return false
			}
			c := b.Commands[0]
			if c.Op == api.OpGet && string(c.Key) == name {
				found(w, []byte("stored"))
				return true
			}
			if set := c.Op == api.OpSet && string(c.Value) == "value"; string(c.Key) != name || !set && c.Op != api.OpDelete {
				t.Errorf("the command is %+v", c)
			}
			accept(w, "4.17")
			return true
		})
		router, _ := routerTo(t, p)
		want := "4.17"
		if v, err := storetest.Set(storetest.Context(t), router, []byte(name), []byte("value")); err != nil || v != want {
			t.Errorf("set: %v, %v", v, err)
		}
		if v, err := router.Get(storetest.Context(t), route.Client{}, []byte(name)); err != nil || string(v.Value) != "stored" || v.Version != want {
			t.Errorf("get: %+v, %v", v, err)
		}
		if err := storetest.Delete(storetest.Context(t), router, []byte(name)); err != nil {
			t.Errorf("delete: %v", err)
		}
		if n := p.executed.Load(); n != 3 {
			t.Errorf("%d requests arrived, want 3", n)
		}
	})
}

// The primary received the write, but its answer was lost. The outcome is
// unknown, so the router must not send the write again.
func TestWriteThatLosesItsAnswer(t *testing.T) {
	for name, write := range map[string]func(context.Context, *batch.Runner) error{
		"set": func(ctx context.Context, r *batch.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), []byte("v"))
			return err
		},
		"empty set": func(ctx context.Context, r *batch.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), nil)
			return err
		},
		"delete": func(ctx context.Context, r *batch.Runner) error { return storetest.Delete(ctx, r, []byte("k")) },
		"large set": func(ctx context.Context, r *batch.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), make([]byte, 1<<19))
			return err
		},
		"set, again": func(ctx context.Context, r *batch.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("warm"), nil)
			return errors.Join(err, storetest.Delete(ctx, r, []byte("k")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cut atomic.Int32
				p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, body string) bool {
					if strings.Contains(body, `"warm"`) {
						accept(w, "1.1") // the second request uses the same connection
						return true
					}
					cut.Add(1)
					return false
				})
				router, _ := routerTo(t, p)
				if err := write(storetest.Context(t), router); !errors.Is(err, api.ErrOutcomeUnknown) {
					t.Errorf("%v, want that the outcome is unknown", err)
				}
				if n := cut.Load(); n != 1 {
					t.Errorf("executed %d times", n)
				}
			})
		})
	}
}

func TestAnswersThatAreFinal(t *testing.T) {
	for code, want := range map[api.Code]error{
		api.CodeOutcomeUnknown:  api.ErrOutcomeUnknown,
		api.CodeTooLarge:        api.ErrTooLarge,
		api.CodeBadRequest:      api.ErrBadRequest,
		api.CodeConditionFailed: api.ErrConditionFailed,
	} {
		t.Run(string(code), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ string) bool {
					refuse(w, code)
					return true
				})
				router, _ := routerTo(t, p)
				if _, err := storetest.Set(storetest.Context(t), router, []byte("k"), nil); !errors.Is(err, want) {
					t.Errorf("%v, want %v", err, want)
				}
				attempts := 1
				if code == api.CodeTooLarge {
					attempts = 2 // the second as a large request
				}
				if n := p.executed.Load(); int(n) != attempts {
					t.Errorf("asked %d times", n)
				}
			})
		})
	}
	t.Run("no answer of the API", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ string) bool {
				http.Error(w, "a proxy in between", http.StatusBadGateway)
				return true
			})
			router, _ := routerTo(t, p)
			if err := storetest.Delete(storetest.Context(t), router, []byte("k")); !errors.Is(err, api.ErrOutcomeUnknown) {
				t.Errorf("%v, want that the outcome is unknown", err)
			}
			if n := p.executed.Load(); n != 1 {
				t.Errorf("asked %d times", n)
			}
		})
	})
	t.Run("elsewhere", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPrimary(t, func(_ int, w http.ResponseWriter, r *http.Request, _ string) bool {
				http.Redirect(w, r, "/somewhere", http.StatusTemporaryRedirect)
				return true
			})
			router, _ := routerTo(t, p)
			if _, err := storetest.Set(storetest.Context(t), router, []byte("k"), nil); !errors.Is(err, api.ErrOutcomeUnknown) {
				t.Errorf("%v, want that the outcome is unknown", err)
			}
			if n := p.executed.Load(); n != 1 {
				t.Errorf("asked %d times", n)
			}
		})
	})
	t.Run("absent", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ string) bool {
				accept(w, "")
				return true
			})
			router, _ := routerTo(t, p)
			if v, err := router.Get(storetest.Context(t), route.Client{}, []byte("k")); !errors.Is(err, api.ErrNotFound) {
				t.Errorf("%+v, %v, want that it is absent", v, err)
			}
		})
	})
}

// The router retries after errors that prove that nothing was executed.
func TestRefusalsAreTriedAgain(t *testing.T) {
	for _, code := range []api.Code{api.CodeNotPrimary, api.CodeUnavailable} {
		t.Run(string(code), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPrimary(t, func(n int, w http.ResponseWriter, _ *http.Request, _ string) bool {
					if n < 3 {
						refuse(w, code)
					} else {
						accept(w, "1.1")
					}
					return true
				})
				router, _ := routerTo(t, p)
				if _, err := storetest.Set(storetest.Context(t), router, []byte("k"), []byte("v")); err != nil {
					t.Error(err)
				}
				if n := p.executed.Load(); n != 3 {
					t.Errorf("asked %d times, want 3", n)
				}
			})
		})
	}
}

// Reads change nothing, so the router always retries them.
func TestReadsAreTriedAgain(t *testing.T) {
	for name, spoil := range map[string]func(w http.ResponseWriter) bool{
		"cut":  func(http.ResponseWriter) bool { return false },
		"junk": func(w http.ResponseWriter) bool { w.WriteHeader(http.StatusBadGateway); return true },
		"half": func(w http.ResponseWriter) bool {
			w.Header().Set("Content-Length", "10")
			_, _ = io.WriteString(w, "half")
			return false
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPrimary(t, func(n int, w http.ResponseWriter, _ *http.Request, _ string) bool {
					if n < 3 {
						return spoil(w)
					}
					found(w, []byte("value"))
					return true
				})
				router, _ := routerTo(t, p)
				if v, err := router.Get(storetest.Context(t), route.Client{}, []byte("k")); err != nil || string(v.Value) != "value" {
					t.Errorf("%q, %v", v.Value, err)
				}
			})
		})
	}
}

// The address of the primary refuses connections. The router retries until the
// primary is back at another address.
func TestRefusedConnectionIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		router, a := routerTo(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := storetest.Set(ctx, router, []byte("k"), []byte("v")); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("%v, want that nothing was executed", err)
		}
		done := make(chan error, 1)
		go func() {
			_, err := storetest.Set(storetest.Context(t), router, []byte("k"), []byte("v"))
			done <- err
		}()
		select {
		case err := <-done:
			t.Fatalf("ended with %v", err)
		case <-time.After(time.Second):
		}
		p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ string) bool {
			accept(w, "1.1")
			return true
		})
		const newAddr = "b:9090"
		p.listen(t, a.Cluster.Control, newAddr)
		a.Cluster.OpenSession("b", newAddr, 2)
		if err := <-done; err != nil {
			t.Error(err)
		}
		if n := p.executed.Load(); n != 1 {
			t.Errorf("executed %d times", n)
		}
	})
}

func TestRequestsThatCannotBeServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPrimary(t, func(int, http.ResponseWriter, *http.Request, string) bool {
			t.Error("forwarded")
			return true
		})
		router, a := routerTo(t, p)

		_, err := router.Execute(storetest.Context(t), route.Client{NoForward: true}, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte("k")}}})
		var refused *api.Error
		if !errors.As(err, &refused) || refused.Code != api.CodeNotPrimary || refused.Details["primary"] != "b" || refused.Details["address"] != primaryAddr {
			t.Errorf("not to be forwarded: %+v", refused)
		}

		if _, err := router.Get(storetest.Context(t), route.Client{}, []byte("")); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("empty key: %v", err)
		}
		if got, err := a.Request(storetest.Context(t), http.MethodPut, "", "v"); err == nil || !strings.HasPrefix(err.Error(), "400 ") {
			t.Errorf("empty key over HTTP: %q, %v", got, err)
		}
		if err := storetest.Delete(storetest.Context(t), router, []byte(strings.Repeat("k", api.MaxKeyBytes+1))); !errors.Is(err, api.ErrTooLarge) {
			t.Errorf("long key: %v", err)
		}
		if _, err := storetest.Set(storetest.Context(t), router, []byte("k"), make([]byte, limits.MaxValue+1)); !errors.Is(err, api.ErrTooLarge) {
			t.Errorf("large value: %v", err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		a.Cluster.Update(func(m *clusterkit.Map) { m.Partitions[0].Primary = "" })
		if _, err := router.Get(ctx, route.Client{}, []byte("k")); !errors.Is(err, api.ErrUnavailable) || !strings.Contains(fmt.Sprint(err), "no primary") {
			t.Errorf("without a primary: %v", err)
		}
	})
}

// A value of the maximum size is forwarded completely.
func TestLargestValueIsForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPrimary(t, func(_ int, w http.ResponseWriter, _ *http.Request, body string) bool {
			if strings.Contains(body, `"set"`) {
				var b api.Batch
				if err := json.Unmarshal([]byte(body), &b); err != nil || len(b.Commands[0].Value) != limits.Small.Value {
					t.Errorf("%d bytes arrived", len(body))
				}
				accept(w, "1.1")
			} else {
				found(w, make([]byte, limits.Small.Value))
			}
			return true
		})
		router, _ := routerTo(t, p)
		if _, err := storetest.Set(storetest.Context(t), router, []byte("k"), make([]byte, limits.Small.Value)); err != nil {
			t.Error(err)
		}
		if v, err := router.Get(storetest.Context(t), route.Client{}, []byte("k")); err != nil || len(v.Value) != limits.Small.Value {
			t.Errorf("%d bytes, %v", len(v.Value), err)
		}
	})
}
