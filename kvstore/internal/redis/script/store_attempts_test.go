package script

import (
	"encoding/base64"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// slowPrimary takes all the time of a request to report that its script has used the undeclared key k.
type slowPrimary struct{ route.Executor }

func (slowPrimary) Do(caller *route.Caller, _ message.Request) ([]message.Reply, error) {
	<-time.After(caller.Timeout)
	const command, declared, seed, missing = 0, 0, 1, 1
	keys := message.AppendBytes([]byte{command, declared, seed, missing}, "k")
	return nil, api.ErrBadRequest.With("reason", "undeclared_keys").With("keys", base64.StdEncoding.EncodeToString(keys))
}

// The script is not at fault, so the client must get an error after which it tries again.
func TestAScriptWithoutTimeForItsNextAttemptIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eval := message.Args{[]byte("EVAL"), []byte("return redis.call('GET', 'k')"), []byte("0")}
		caller := &route.Caller{Context: t.Context(), Timeout: time.Second}
		_, err := NewStore(slowPrimary{}).Do(caller, message.Request{Commands: []message.Args{eval}})
		if !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("got %v, want an error that matches ErrUnavailable", err)
		}
	})
}
