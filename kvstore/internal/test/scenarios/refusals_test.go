package scenarios

import (
	"crypto/sha1"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// beyondValues is an offset at which SETRANGE passes the limit for values.
const beyondValues = api.MaxLargeValueBytes

// refuseRepeatedly has a node refuse a command often enough for a warning.
func (w *world) refuseRepeatedly(id string, command ...any) {
	w.t.Helper()
	r := w.redisWithoutRetries(id)
	for range 3 {
		if err := r.Do(w.t.Context(), command...).Err(); err == nil || !strings.HasPrefix(err.Error(), "LIMIT") {
			w.t.Fatalf("%.60v: %v", command, err)
		}
	}
}

// refusalWarnings returns the warnings of the status about refusals, each after the ID of its node.
func (w *world) refusalWarnings() (warnings []string) {
	w.t.Helper()
	status, err := w.kv.Status(w.t.Context())
	must(w.t, "status", err)
	for _, warning := range status.Warnings {
		if strings.Contains(warning.Message, "keeps exceeding a limit") {
			warnings = append(warnings, warning.Node+": "+warning.Message)
		}
	}
	return warnings
}

func TestAnOperatorLearnsOfRefusalsThatRepeat(t *testing.T) {
	run(t, partitions(3), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		r := w.redisWithoutRetries("node-1")
		far := keyWithPrimary(w, "node-2")

		// These requests are repeated inside the node, and their client gets no refusal.
		for range 3 {
			must(t, "a large request", r.SetRange(ctx, far, 1<<20, "x").Err())
			must(t, "undeclared keys", r.Eval(ctx, `return redis.call('incr', 'undeclared')`, nil).Err())
		}
		if r.SetRange(ctx, "once", beyondValues, "x").Err() == nil {
			t.Fatal("the value has no limit")
		}
		if warnings := w.refusalWarnings(); warnings != nil {
			t.Fatalf("one refusal has raised %q", warnings)
		}

		const script = `return ('x'):rep(2^30)`
		w.refuseRepeatedly("node-1", "SETRANGE", far, beyondValues, "x")
		w.refuseRepeatedly("node-1", "EVAL", script, 1, "queue")
		for range 3 {
			_, _ = r.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, "first", "a longer value than the next", 0)
				return p.SetBit(ctx, "bits", 8*beyondValues, 1).Err()
			})
			w.Request("node-3", http.MethodPost, kvwire.PathCommands+"?db=2", fmt.Sprintf(`{"commands":[["SETRANGE","web","%d","x"]]}`, beyondValues))
		}
		want := []string{
			fmt.Sprintf(`SETRANGE on key "%s" was rejected 3 times, most recently 0s ago: value: it would have 16777217 bytes, at most 16777216`, far),
			fmt.Sprintf(`EVAL of script %x on key "queue" was rejected 3 times`, sha1.Sum([]byte(script))),
			`SETBIT on key "bits" was rejected 3 times`,
			`SETRANGE on key "web" in database 2 was rejected 3 times`,
		}
		if got := w.refusalWarnings(); !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
		for id, refusals := range map[string]float64{"node-1": 10, "node-2": 0, "node-3": 3} {
			if got := w.Metric(id, "kvstore_limit_refusals_total"); got != refusals {
				t.Errorf("%s has counted %v refusals, want %v", id, got, refusals)
			}
		}
		if series := `kvstore_repeated_refusals{command="SETRANGE",db="2",script=""} 3`; !strings.Contains(w.Get("node-3", "/metrics"), series) {
			t.Errorf("the metrics lack %s", series)
		}
	})
}

func TestOnlyUsersThatMayReadAKeySeeItsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a token that all nodes of the cluster share"
		nodes := testworld.StartThree(t, testworld.WithToken(joinToken))
		login := func(name string, prefixes ...string) identity.Login {
			return identity.Login{Token: nodes[0].CreateUser(api.User{Name: name, Role: api.RoleReadWrite, Prefixes: prefixes})}
		}
		owner, stranger, monitor := login("owner", "secret"), login("stranger", "other"), login("monitor")
		<-time.After(time.Second) // the users reach all nodes
		for range 3 {
			body := fmt.Sprintf(`{"commands":[["SETRANGE","secret:key","%d","x"]]}`, beyondValues)
			nodes[0].Send(owner, "POST "+kvwire.PathCommands, strings.NewReader(body))
		}

		wantSeen := func(node *testworld.World, path string, by []identity.Login, header ...string) {
			t.Helper()
			for i, user := range []identity.Login{owner, stranger, monitor} {
				status, answer := node.Send(user, "GET "+path, nil, header...)
				seen := strings.Contains(answer, "secret:key") || strings.Contains(answer, "key_base64")
				if status != http.StatusOK || seen != slices.Contains(by, user) {
					t.Errorf("%s for user %d: status %d, and the key is shown: %t", path, i, status, seen)
				}
			}
		}
		wantSeen(nodes[1], kvwire.PathPartitionStates, []identity.Login{owner, monitor})
		wantSeen(nodes[0], kvwire.PathPartitionStates, []identity.Login{owner, monitor}, kvwire.HeaderNoForward, "1")
		wantSeen(nodes[0], "/metrics", nil)
	})
}

func TestAnOperatorLearnsOfRefusalsThatNeverReachTheRouter(t *testing.T) {
	need.Time(t)
	run(t, partitions(3), func(t *testing.T, w *world) {
		tooLong := strings.Repeat("v", api.MaxLargeValueBytes+1<<20)
		w.refuseRepeatedly("node-1", "PUBLISH", strings.Repeat("c", api.MaxKeyBytes+1), "message")
		w.refuseRepeatedly("node-1", "RPUSH", "jobs", tooLong)
		for range 3 {
			w.World("node-2").Send(identity.Login{}, "PUT "+kvwire.PathKV+"page", strings.NewReader(tooLong))
		}
		want := []string{`PUBLISH on key "ccc`, `RPUSH on key "jobs" was rejected 3 times`, `SET on key "page" was rejected 3 times`}
		if got := w.refusalWarnings(); !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
	})
}
