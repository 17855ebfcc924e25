package kvstore_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

func TestNoCommandOfTheRedisPortIsUnknownOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		kv := w.Client(client.Config{})
		table, err := w.Redis(2).Command(t.Context()).Result()
		if err != nil || table["subscribe"] == nil {
			t.Fatalf("COMMAND returns %d commands and %v", len(table), err)
		}
		for name, info := range table {
			args := []string{name}
			for len(args) < int(max(info.Arity, -info.Arity)) {
				args = append(args, "1")
			}
			_, err := kv.Command(t.Context(), args...)
			if err != nil && strings.Contains(strings.ToLower(err.Error()), "unknown command") {
				t.Errorf("%q: %v", args, err)
			}
		}
	})
}

func TestCommandsWithoutKeysOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.StartThree(t)[0]
		const id = `"id":{"client":"c","seq":1}`
		checkCommands(w, identity.Login{}, "",
			commandCase{`{"commands":[["PING"],["ping","x"],["Echo",{"$base64":"/wA="}]]}`, 200, `["PONG","x",{"$base64":"/wA="}]`},
			commandCase{`{"commands":[["TIME"]]}`, 200, `[["9466`},
			commandCase{`{"commands":[["MSET","a1",1,"a2",2,"b",3],["PING"]]}`, 200, `["OK","PONG"]`},
			commandCase{`{"commands":[["KEYS","a*"],["KEYS","none"]]}`, 200, `[["a1","a2"],[]]`},
			commandCase{`{"commands":[["PING"],["PING","a","b"]]}`, 400, `wrong number of arguments for 'ping' command","details":{"command":"1"}`},
			commandCase{`{` + id + `,"commands":[["PING"]]}`, 200, `["PONG"]`},
			commandCase{`{` + id + `,"commands":[["DEL","b"],["PING"]]}`, 400, "a request that writes and has PING cannot have an ID"},
			commandCase{`{` + id + `,"commands":[["PUBLISH","news","x"]]}`, 400, "has PUBLISH cannot have an ID"},
			commandCase{`{"commands":[["dbsize"]]}`, 400, "kvctl count"},
			commandCase{`{"commands":[["GEOADD"]]}`, 400, "Redis has GEOADD, but this store does not"},
			commandCase{`{"commands":[["GET a"]]}`, 400, "as a word of its own"},
			commandCase{`{"commands":[["NONSENSE"]]}`, 400, "unknown command"},
		)

		news := w.RawRedis()
		news.Do(rawredis.Steps("SUBSCRIBE news"))
		kv := w.Client(client.Config{})
		if _, err := kv.Commands(t.Context(), []string{"DEL", "b"}, []string{"PUBLISH", "news", "hello"}); err != nil {
			t.Fatal(err)
		}
		if got := news.Read().Texts(); len(got) != 3 || got[2] != "hello" {
			t.Errorf("the subscriber gets %q", got)
		}
	})
}

func TestCommandsWithoutKeysKeepToTheRightsOfTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken("the-token-of-the-cluster"))
		writer := w.CreateUser(api.User{Name: "ann", Role: api.RoleReadWrite})
		reader := w.CreateUser(api.User{Name: "bob", Role: api.RoleReadOnly, Prefixes: []string{"a"}})
		checkCommands(w, identity.Login{Token: writer}, "", commandCase{`{"commands":[["MSET","a1",1,"b1",2]]}`, 200, "OK"})
		checkCommands(w, identity.Login{Token: reader}, "",
			commandCase{`{"commands":[["PING"],["KEYS","*"]]}`, 200, `["PONG",["a1"]]`},
			commandCase{`{"commands":[["PUBLISH","a","x"]]}`, 403, "forbidden"},
		)
	})
}

func TestAnErrorNamesTheKeyWhatItHoldsAndTheFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		kv := w.Client(client.Config{})
		_, err := kv.Commands(t.Context(), []string{"ZADD", "z", "1", "a"}, []string{"MSET", "s", "text", "n", "9223372036854775807"})
		if err != nil {
			t.Fatal(err)
		}
		check := func(err error, reason, want string) {
			t.Helper()
			e, ok := errors.AsType[*api.Error](err)
			if !ok || e.Code != api.CodeBadRequest || e.Details["reason"] != reason || !strings.HasPrefix(e.Message, want) {
				t.Errorf("got %v, want %s: %s", err, reason, want)
			}
		}
		const notAString = `the key "z" holds a sorted set, not a string: use a command for that type, such as ZRANGE, or another key`
		for _, line := range []string{"GET z", "STRLEN z", "GETRANGE z 0 1", "GETBIT z 0", "APPEND z a"} {
			_, err = kv.Command(t.Context(), strings.Fields(line)...)
			check(err, api.ReasonWrongType, notAString)
		}
		_, err = kv.Increment(t.Context(), "z", 1)
		check(err, api.ReasonWrongType, notAString)
		_, err = kv.Command(t.Context(), "SUNION", "none", "s")
		check(err, api.ReasonWrongType, `the key "s" holds a string, not a set: use`)
		for _, err := range kv.Elements(t.Context(), "s") {
			check(err, api.ReasonWrongType, `the key "s" holds a string, which has no elements: `)
		}
		_, err = kv.Increment(t.Context(), "s", 1)
		check(err, api.ReasonNotANumber, `the key "s" holds a string that is not a 64-bit integer: `)
		_, err = kv.Increment(t.Context(), "n", 1)
		check(err, api.ReasonOverflow, `the key "n" holds 9223372036854775807, and adding 1 would overflow`)
	})
}
