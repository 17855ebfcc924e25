package route_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// errCut makes a [primary] close the connection instead of responding.
var errCut = errors.New("the connection is cut")

// primary is a fake node, whose answers the test determines.
type primary struct {
	t *testing.T
	// answer gets the only operation of the nth request, counted from 1.
	answer func(n int, c api.Command) (api.Result, error)
	// executed counts the requests that have arrived.
	executed atomic.Int32
}

func newPrimary(t *testing.T, answer func(n int, c api.Command) (api.Result, error)) *primary {
	return &primary{t: t, answer: answer}
}

// ServeHTTP serves a binary connection.
func (p *primary) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != binaryconn.Path {
		http.NotFound(w, r) // replication requests, which this fake does not support
		return
	}
	conn, err := binaryconn.Accept(w, binaryconn.Identity{Node: "b"})
	if err != nil {
		return
	}
	served := binaryconn.NewServed(conn, admission.New(admission.Config{}))
	served.TrustAsNode()
	_ = served.Serve(primaryConn{primary: p, conn: conn}) // it ends with the error of a closed connection
}

// primaryConn is one connection of a [primary].
type primaryConn struct {
	*primary
	conn net.Conn
}

func (p primaryConn) Execute(_ *task.Task, r *binaryconn.Incoming) {
	if !r.NoForward {
		p.t.Error("a forwarded request may be forwarded again")
	}
	c, err := message.Operation(r.Commands[0])
	c.Op = command.Lookup(r.Commands[0][0]).Op
	if err != nil || len(r.Commands) != 1 {
		p.t.Errorf("%d commands: %v", len(r.Commands), err)
	}
	result, err := p.answer(int(p.executed.Add(1)), c)
	if errors.Is(err, errCut) {
		p.conn.Close()
	}
	r.Respond(message.FromResults([]api.Result{result}), err)
}

func (primaryConn) EndPipeline(*task.Task) {}

func (primaryConn) Ping(uint64, bool) *binaryconn.Routes { return nil }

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

// written is the result of a write.
var written = api.Result{Version: "4.17"}

// found returns the result of a get.
func found(value []byte) api.Result { return api.Result{Found: true, Value: value, Version: "4.17"} }

// routerTo returns a router on a node whose map has p as the only primary. If p is nil, the address
// of the primary refuses connections.
func routerTo(t *testing.T, p *primary) (*route.Runner, *storetest.Node) {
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
		p := newPrimary(t, func(_ int, c api.Command) (api.Result, error) {
			if c.Op == api.OpGet && string(c.Key) == name {
				return found([]byte("stored")), nil
			}
			if set := c.Op == api.OpSet && string(c.Value) == "value"; string(c.Key) != name || !set && c.Op != api.OpDelete {
				t.Errorf("the command is %+v", c)
			}
			return written, nil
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
	for name, write := range map[string]func(context.Context, *route.Runner) error{
		"set": func(ctx context.Context, r *route.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), []byte("v"))
			return err
		},
		"empty set": func(ctx context.Context, r *route.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), nil)
			return err
		},
		"delete": func(ctx context.Context, r *route.Runner) error { return storetest.Delete(ctx, r, []byte("k")) },
		"large set": func(ctx context.Context, r *route.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("k"), make([]byte, 1<<19))
			return err
		},
		"set, again": func(ctx context.Context, r *route.Runner) error {
			_, err := storetest.Set(ctx, r, []byte("warm"), nil)
			return errors.Join(err, storetest.Delete(ctx, r, []byte("k")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cut atomic.Int32
				p := newPrimary(t, func(_ int, c api.Command) (api.Result, error) {
					if string(c.Key) == "warm" {
						return written, nil // the second request uses the same connection
					}
					cut.Add(1)
					return api.Result{}, errCut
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
				p := newPrimary(t, func(int, api.Command) (api.Result, error) {
					return api.Result{}, api.Errorf(code, "because")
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
	t.Run("absent", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPrimary(t, func(int, api.Command) (api.Result, error) { return api.Result{}, nil })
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
				p := newPrimary(t, func(n int, _ api.Command) (api.Result, error) {
					if n < 3 {
						return api.Result{}, api.Errorf(code, "because")
					}
					return written, nil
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
	synctest.Test(t, func(t *testing.T) {
		p := newPrimary(t, func(n int, _ api.Command) (api.Result, error) {
			if n < 3 {
				return api.Result{}, errCut
			}
			return found([]byte("value")), nil
		})
		router, _ := routerTo(t, p)
		if v, err := router.Get(storetest.Context(t), route.Client{}, []byte("k")); err != nil || string(v.Value) != "value" {
			t.Errorf("%q, %v", v.Value, err)
		}
	})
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
		p := newPrimary(t, func(int, api.Command) (api.Result, error) { return written, nil })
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
		p := newPrimary(t, func(int, api.Command) (api.Result, error) {
			t.Error("forwarded")
			return written, nil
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
		p := newPrimary(t, func(_ int, c api.Command) (api.Result, error) {
			if c.Op == api.OpGet {
				return found(make([]byte, limits.Small.Value)), nil
			}
			if len(c.Value) != limits.Small.Value {
				t.Errorf("%d bytes arrived", len(c.Value))
			}
			return written, nil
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
