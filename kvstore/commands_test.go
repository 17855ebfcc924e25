package kvstore_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// commandCase is a request for [kvwire.PathCommands], and a part of its response.
type commandCase struct {
	body   string
	status int
	want   string
}

func checkCommands(w *testworld.World, login identity.Login, query string, cases ...commandCase) {
	w.T.Helper()
	for _, e := range cases {
		status, got := w.Send(login, "POST "+kvwire.PathCommands+query, strings.NewReader(e.body))
		if status != e.status || !strings.Contains(got, e.want) {
			w.T.Errorf("%.200s: got %d %.300s, want %d with %s", e.body, status, got, e.status, e.want)
		}
	}
}

func TestCommandsOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.StartThree(t)[0]
		const once = `{"id":{"client":"c","seq":1},"commands":[["INCR","once"],["INCR","twice"]]}`
		const chain = `"local k = 'link' for i = 1, 3 do k = redis.call('GET', k) end return redis.call('INCR', k)"`
		checkCommands(w, identity.Login{}, "",
			commandCase{`{"commands":[["set","a",{"$base64":"/wA="}],["MGET","a","b"],["INCRBY","n",9223372036854775807]]}`,
				200, `{"replies":["OK",[{"$base64":"/wA="},null],9223372036854775807]}`},
			commandCase{`{"commands":[["SET","b","1"],["INCR","a"]]}`, 400, `"command":"1"`},
			commandCase{`{"commands":[["EXISTS","b"]]}`, 200, `[0]`},
			commandCase{once, 200, `[1,1]`},
			commandCase{once, 200, `[1,1]`},

			commandCase{`{"commands":[["MSET","link","x","x","y","y","z"],["GET","z"]]}`, 200, `["OK",null]`},
			commandCase{`{"commands":[["EVAL",` + chain + `,0]]}`, 200, `[1]`},
			commandCase{`{"commands":[["EVAL","redis.setresp(3) return {{double=1/0},{double=0.5},true,{err='NO x'}}",0]]}`,
				200, `[["inf",0.5,true,{"$error":"NO x"}]]`},
			commandCase{`{"id":{"client":"c","seq":2},"commands":[["EVAL","return 1",0]]}`, 400, "a script or a call cannot have one"},
			commandCase{`{"commands":[["EVAL","return 1",0],["GET"]]}`, 400, "wrong number of arguments for 'get'"},

			commandCase{`{"commands":[["EVAL","return redis.call('PUBLISH','news','x')",0]]}`, 200, `[0]`},
			commandCase{`{"commands":[["db.select","1"]]}`, 400, "unknown command"},
			commandCase{`{"commands":[["FLUSHALL"]]}`, 400, "only the Redis port runs it"},
			commandCase{`{"commands":[[]]}`, 400, "a command is empty"},
			commandCase{`{}`, 400, "there are no commands"},
			commandCase{`GET a`, 400, "send JSON like"},
			commandCase{`{"commands":[["DEL"` + strings.Repeat(`,"a"`, api.MaxLargeCommandItems) + `]]}`, 413, "more than 1048576"},
		)
		checkCommands(w, identity.Login{}, "?db=2", commandCase{`{"commands":[["GET","a"]]}`, 200, `[null]`})
	})
}

func TestTheLimitsOfTheAPIAreThoseOfTheStore(t *testing.T) {
	for name, pair := range map[string][2]int{
		"MaxValueBytes":    {api.MaxLargeValueBytes, limits.Large.Value},
		"MaxBatchCommands": {api.MaxLargeBatchCommands, limits.Large.Batch.Commands},
		"MaxBatchBytes":    {api.MaxLargeBatchBytes, limits.Large.Batch.Bytes},
		"MaxAnswerBytes":   {api.MaxLargeAnswerBytes, limits.Large.Batch.Answer},
		"MaxCommandItems":  {api.MaxLargeCommandItems, limits.Large.Items},
		"MaxCommandBytes":  {api.MaxLargeCommandBytes, limits.Large.Arguments},
		"MaxReplyBytes":    {api.MaxLargeReplyBytes, limits.Large.Answer},
	} {
		if pair[0] != pair[1] {
			t.Errorf("api.%s is %d, and package limits has %d", name, pair[0], pair[1])
		}
	}
}

// The first answer to each command is lost, after the node has executed it.
func TestTheClientRepeatsOnlyCommandsThatAreSafe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		proxy := w.Proxy()
		var lose, downgrade atomic.Bool
		kv := w.ClientBehind(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == kvwire.PathCommands && lose.Swap(false):
				proxy.ServeHTTP(httptest.NewRecorder(), r)
				out.WriteHeader(http.StatusBadGateway)
			case downgrade.Load():
				r.URL.Path = "/v1/unknown"
				fallthrough
			default:
				proxy.ServeHTTP(out, r)
			}
		}))
		afterLoss := func(args ...string) (api.Reply, error) {
			lose.Store(true)
			return kv.Command(t.Context(), args...)
		}

		if reply, err := afterLoss("INCR", "n"); err != nil || reply.Text != "1" {
			t.Errorf("a write: got %v and %v, want 1", reply, err)
		}
		if _, err := afterLoss("EVAL", "return redis.call('INCR', 'n')", "0"); !errors.Is(err, api.ErrOutcomeUnknown) {
			t.Errorf("a script: got %v, want an unknown outcome", err)
		}
		if reply, err := afterLoss("GET", "n"); err != nil || reply.Text != "2" {
			t.Errorf("a read: got %v and %v, want 2", reply, err)
		}

		downgrade.Store(true)
		if _, err := afterLoss("INCR", "n"); !errors.Is(err, api.ErrOutcomeUnknown) || client.IsCertain(err) {
			t.Errorf("a repetition at an older node: got %v, want an unknown outcome", err)
		}
		_, commandErr := kv.Command(t.Context(), "INCR", "n")
		errs := []error{commandErr}
		for _, err := range kv.Elements(t.Context(), "n") {
			errs = append(errs, err)
		}
		for _, err := range errs {
			if !errors.Is(err, api.ErrConflict) || !strings.Contains(err.Error(), "upgrade them") {
				t.Errorf("an older node: got %v", err)
			}
		}
	})
}
