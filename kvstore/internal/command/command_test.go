package command

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// keyspace contains the items by key. It applies the effects of a batch like a
// replica.
type keyspace map[string]Item

// Item leaves out a value that is not wanted, as the storage does.
func (s keyspace) Item(key []byte, want Want) (Item, error) {
	item := s[string(key)]
	if !want.Value {
		item.Data, item.Unread = nil, len(item.Data)
	}
	return item, nil
}

func (keyspace) Absence([]byte) string { return "absent" }

func (s keyspace) evaluate(clock uint64, m message.Request) (Outcome, error) {
	var r Request
	if err := r.Parse(m, nil); err != nil {
		return Outcome{}, err
	}
	return new(Tx).Evaluate(new(r.Plan()), Time{Clock: clock}, s, nil)
}

func (s keyspace) take(o Outcome, at partition.Position) {
	for _, w := range o.Effects {
		if w.Kind == effect.Delete {
			delete(s, string(w.Key))
		} else {
			s[string(w.Key)] = Item{Found: true, Data: w.Value, Expires: w.Expires, Version: at}
		}
	}
}

// do evaluates commands at this time and applies the effects.
func (s keyspace) do(clock uint64, at partition.Position, commands ...api.Command) ([]api.Result, error) {
	return s.batch(clock, at, api.Batch{Commands: commands})
}

func (s keyspace) batch(clock uint64, at partition.Position, b api.Batch) ([]api.Result, error) {
	o, err := s.evaluate(clock, message.FromBatch(b))
	if err != nil {
		return nil, err
	}
	o.Written(at)
	s.take(o, at)
	if o.Rejected != nil {
		return nil, o.Rejected
	}
	return message.Results(o.Replies), nil
}

func command(o api.Op, value string) api.Command {
	return api.Command{Op: o, Key: []byte("k"), Value: []byte(value)}
}

func TestOperations(t *testing.T) {
	s := keyspace{}
	at := partition.Position{Epoch: 1, LSN: 0}
	step := func(want string, c api.Command) {
		t.Helper()
		at.LSN++
		results, err := s.do(1000, at, c)
		got := fmt.Sprint(err)
		if err == nil {
			r := results[0]
			got = fmt.Sprintf("found=%t value=%q number=%d version=%s ttl=%d", r.Found, r.Value, r.Number, r.Version, r.TTL)
		}
		if got != want {
			t.Errorf("%+v:\n got %s\nwant %s", c, got, want)
		}
	}
	with := func(c api.Command, edit func(*api.Command)) api.Command {
		edit(&c)
		return c
	}
	report := func(c *api.Command) { c.Report = true }
	absent := func(c *api.Command) { c.If = api.IfAbsent }
	present := func(c *api.Command) { c.If = api.IfPresent }

	step(`found=false value="" number=0 version= ttl=0`, command(api.OpGet, ""))
	step(`the key has no value`, with(command(api.OpSet, "x"), present))
	step(`found=false value="" number=0 version=1.3 ttl=0`, with(command(api.OpSet, "one"), absent))
	step(`the key has a value: the current version is "1.3"`, with(command(api.OpSet, "two"), absent))
	step(`found=true value="one" number=0 version=1.3 ttl=0`, command(api.OpGet, ""))
	step(`the value has another version: the current version is "1.3"`, with(command(api.OpSet, "two"), func(c *api.Command) { c.If, c.Version = api.IfVersion, "1.2" }))
	step(`found=true value="one" number=0 version=1.7 ttl=0`, with(command(api.OpSet, "two"), func(c *api.Command) { c.If, c.Version, c.Report = api.IfVersion, "1.3", true }))
	step(`found=true value="two+" number=0 version=1.8 ttl=0`, command(api.OpAppend, "+"))
	step(`the key "k" holds a string that is not a 64-bit integer: set it to one, or use another key`, with(command(api.OpIncrement, ""), func(c *api.Command) { c.Delta = 1 }))
	step(`found=true value="two+" number=0 version= ttl=0`, with(command(api.OpDelete, ""), report))
	step(`found=false value="" number=0 version= ttl=0`, with(command(api.OpDelete, ""), report))
	step(`found=false value="5" number=5 version=1.12 ttl=0`, with(command(api.OpIncrement, ""), func(c *api.Command) { c.Delta = 5 }))
	step(`found=true value="-2" number=-2 version=1.13 ttl=0`, with(command(api.OpIncrement, ""), func(c *api.Command) { c.Delta = -7 }))
	step(`the key "k" holds -2, and adding -9223372036854775807 would overflow a 64-bit integer: use another delta, or reset the key`, with(command(api.OpIncrement, ""), func(c *api.Command) { c.Delta = -1<<63 + 1 }))
	step(`found=true value="" number=0 version=1.15 ttl=0`, with(command(api.OpExpire, ""), func(c *api.Command) { c.TTL = 50 }))
	step(`found=true value="-2" number=0 version=1.15 ttl=50`, command(api.OpGet, ""))
	step(`found=true value="" number=0 version=1.17 ttl=0`, with(command(api.OpSet, "3"), func(c *api.Command) { c.KeepTTL = true }))
	step(`found=true value="4" number=4 version=1.18 ttl=0`, with(command(api.OpIncrement, ""), func(c *api.Command) { c.Delta = 1 }))
	step(`found=true value="4" number=0 version=1.18 ttl=50`, command(api.OpGet, ""))
	step(`found=true value="" number=0 version=1.20 ttl=0`, with(command(api.OpExpire, ""), func(c *api.Command) {}))
	step(`found=true value="4" number=0 version=1.20 ttl=0`, command(api.OpGet, ""))
}

func TestExpiredValueIsDeleted(t *testing.T) {
	s := keyspace{}
	set := command(api.OpSet, "v")
	set.TTL = 100
	if _, err := s.do(1000, partition.Position{Epoch: 1, LSN: 1}, set); err != nil {
		t.Fatal(err)
	}
	if r, err := s.do(1099, partition.Position{Epoch: 1, LSN: 2}, command(api.OpGet, "")); err != nil || !r[0].Found || r[0].TTL != 1 {
		t.Fatalf("before the value expires: %+v, %v", r, err)
	}
	o, err := s.evaluate(1100, message.FromBatch(api.Batch{Commands: []api.Command{command(api.OpGet, "")}}))
	if err != nil || o.Replies[0].Result.Found || len(o.Effects) != 1 || o.Effects[0].Kind != effect.Delete {
		t.Fatalf("when the value expires: %+v, %v", o, err)
	}
	absent := command(api.OpSet, "new")
	absent.If = api.IfAbsent
	if _, err := s.do(1100, partition.Position{Epoch: 1, LSN: 3}, absent); err != nil {
		t.Fatalf("SET if absent with an expired value: %v", err)
	}
	if r, err := s.do(5000, partition.Position{Epoch: 1, LSN: 4}, command(api.OpGet, "")); err != nil || string(r[0].Value) != "new" {
		t.Fatalf("%+v, %v", r, err)
	}
}

func TestABatchIsAllOrNothing(t *testing.T) {
	s := keyspace{}
	on := func(key string, c api.Command) api.Command { c.Key = []byte(key); return c }
	absent := on("b", command(api.OpSet, "2"))
	absent.If = api.IfAbsent
	read := on("a", command(api.OpGet, ""))
	results, err := s.do(1, partition.Position{Epoch: 1, LSN: 1}, on("a", command(api.OpSet, "1")), absent, on("a", command(api.OpAppend, "1")), read)
	if err != nil || string(results[3].Value) != "11" || results[3].Version != "1.1" {
		t.Fatalf("commands must see the effects of earlier ones: %+v, %v", results, err)
	}
	before := maps.Clone(s)
	_, err = s.do(1, partition.Position{Epoch: 1, LSN: 2}, on("a", command(api.OpSet, "lost")), absent)
	var refused *api.Error
	if !errors.As(err, &refused) || refused.Code != api.CodeConditionFailed || refused.Details["command"] != "1" {
		t.Fatalf("%+v", err)
	}
	if len(s) != len(before) || string(s["\x00a"].Data) != "11" {
		t.Errorf("a refused batch changed %v to %v", before, s)
	}
	big := strings.Repeat("x", limits.Small.Value)
	if _, err := s.do(1, partition.Position{Epoch: 1, LSN: 3}, on("big", command(api.OpSet, big))); err != nil {
		t.Fatal(err)
	}
	var grow []api.Command
	for range 4 {
		grow = append(grow, on("big", command(api.OpExpire, "")))
	}
	if _, err := s.do(1, partition.Position{Epoch: 1, LSN: 4}, grow...); !errors.Is(err, api.ErrTooLarge) {
		t.Errorf("a batch that writes 4 MiB: %v", err)
	}
}

func TestARepetitionIsAnsweredFromMemory(t *testing.T) {
	s := keyspace{}
	b := api.Batch{ID: &api.RequestID{Client: "c", Seq: 7}, Commands: []api.Command{{Op: api.OpIncrement, Key: []byte("k"), Delta: 2}}}
	first, err := s.batch(1000, partition.Position{Epoch: 1, LSN: 1}, b)
	if err != nil {
		t.Fatal(err)
	}
	again, err := s.batch(1000+api.RememberedFor-1, partition.Position{Epoch: 1, LSN: 2}, b)
	if err != nil || again[0].Number != 2 || again[0].Version != "1.1" || first[0].Version != "1.1" {
		t.Fatalf("first %+v, again %+v, %v", first, again, err)
	}
	b.ID = &api.RequestID{Client: "c", Seq: 8}
	if next, err := s.batch(2000, partition.Position{Epoch: 1, LSN: 3}, b); err != nil || next[0].Number != 4 {
		t.Fatalf("the next request after a remembered one: %+v, %v", next, err)
	}
}

// A client may repeat a request across an upgrade. Release 1001d72 wrote these bytes.
func TestAnswersRememberedByRelease1001d72(t *testing.T) {
	const key = "\x01c\x00\x00\x00\x00\x00\x00\x00\x07"
	old, n := []byte("old"), []byte("n")
	for _, tc := range []struct {
		commands []api.Command
		stored   string
		results  []api.Result
		err      error
	}{{
		commands: []api.Command{{Op: api.OpGet, Key: old}, {Op: api.OpIncrement, Key: n, Delta: 2}, {Op: api.OpGet, Key: n}},
		stored:   `{"results":[{"found":true,"value":"/3Y=","version":"1.4","ttl_ms":500},{"value":"Mg==","number":2},{"found":true,"value":"Mg=="}],"written":[1,2]}`,
		results: []api.Result{
			{Found: true, Value: []byte("\xffv"), Version: "1.4", TTL: 500},
			{Value: []byte("2"), Number: 2, Version: "1.5"},
			{Found: true, Value: []byte("2"), Version: "1.5"},
		},
	}, {
		commands: []api.Command{{Op: api.OpGet, Key: n}, {Op: api.OpSet, Key: old, If: api.IfAbsent}},
		stored:   `{"refused":{"code":"condition_failed","message":"the key has a value","details":{"command":"1","version":"1.4"}}}`,
		err:      api.Errorf(api.CodeConditionFailed, "the key has a value").With("command", "1").With("version", "1.4"),
	}} {
		b, at := api.Batch{ID: &api.RequestID{Client: "c", Seq: 7}, Commands: tc.commands}, partition.Position{Epoch: 1, LSN: 5}
		s := keyspace{key: {Found: true, Data: []byte(tc.stored), Version: at}}
		results, err := s.batch(1000, partition.Position{Epoch: 2, LSN: 9}, b)
		if !reflect.DeepEqual(results, tc.results) || !reflect.DeepEqual(err, tc.err) || len(s) != 1 {
			t.Errorf("%s is recalled as %+v, %#v", tc.stored, results, err)
		}
		// A node of that release may become the primary, so this one only adds a field, which that one ignores.
		s = keyspace{"\x00old": {Found: true, Data: []byte("\xffv"), Expires: 1500, Version: partition.Position{Epoch: 1, LSN: 4}}}
		if _, err := s.batch(1000, at, b); !strings.HasPrefix(string(s[key].Data), strings.TrimSuffix(tc.stored, "}")+`,"of":`) {
			t.Errorf("remembered %s, want %s; %v", s[key].Data, tc.stored, err)
		}
	}
}

// An earlier attempt may still be in flight when a later one is answered. It
// must not be evaluated again on the changed data.
func TestAnAnswerWithoutEffectsIsRememberedToo(t *testing.T) {
	identified := func(c api.Command) api.Batch {
		c.Key = []byte("k")
		return api.Batch{ID: &api.RequestID{Client: "c", Seq: 9}, Commands: []api.Command{c}}
	}
	set := command(api.OpSet, "new")
	t.Run("refused", func(t *testing.T) {
		s := keyspace{}
		b := identified(api.Command{Op: api.OpSet, If: api.IfPresent})
		if _, err := s.batch(1, partition.Position{Epoch: 1, LSN: 1}, b); !errors.Is(err, api.ErrConditionFailed) {
			t.Fatal(err)
		}
		if _, err := s.do(2, partition.Position{Epoch: 1, LSN: 2}, set); err != nil {
			t.Fatal(err)
		}
		if _, err := s.batch(3, partition.Position{Epoch: 1, LSN: 3}, b); !errors.Is(err, api.ErrConditionFailed) || string(s["\x00k"].Data) != "new" {
			t.Errorf("a late attempt: %v, the value is %q", err, s["\x00k"].Data)
		}
	})
	t.Run("nothing to delete", func(t *testing.T) {
		s := keyspace{}
		b := identified(api.Command{Op: api.OpDelete, Report: true})
		if _, err := s.batch(1, partition.Position{Epoch: 1, LSN: 1}, b); err != nil {
			t.Fatal(err)
		}
		if _, err := s.do(2, partition.Position{Epoch: 1, LSN: 2}, set); err != nil {
			t.Fatal(err)
		}
		if r, err := s.batch(3, partition.Position{Epoch: 1, LSN: 3}, b); err != nil || r[0].Found || string(s["\x00k"].Data) != "new" {
			t.Errorf("a late attempt: %+v, %v, the value is %q", r, err, s["\x00k"].Data)
		}
	})
	t.Run("a read", func(t *testing.T) {
		s := keyspace{}
		if _, err := s.batch(1, partition.Position{Epoch: 1, LSN: 1}, identified(api.Command{Op: api.OpGet})); err != nil || len(s) != 0 {
			t.Errorf("a late attempt has written %v, %v", s, err)
		}
	})
}

// A refusal that depends on an expired item deletes the item. A later primary,
// whose clock is behind, must not find it again.
func TestARefusalDeletesWhatItFoundExpired(t *testing.T) {
	s := keyspace{}
	set := command(api.OpSet, "v")
	set.TTL = 100
	if _, err := s.do(1000, partition.Position{Epoch: 1, LSN: 1}, set); err != nil {
		t.Fatal(err)
	}
	present := command(api.OpSet, "x")
	present.If = api.IfPresent
	other := api.Command{Op: api.OpSet, Key: []byte("other"), Value: []byte("x")}
	if _, err := s.do(1100, partition.Position{Epoch: 1, LSN: 2}, other, present); !errors.Is(err, api.ErrConditionFailed) {
		t.Fatal(err)
	}
	if len(s) != 0 {
		t.Errorf("the refusal has left %v", s)
	}
}

func TestChecks(t *testing.T) {
	long := func(n int) []byte { return bytes.Repeat([]byte("x"), n) }
	for name, tt := range map[string]struct {
		batch api.Batch
		want  string
	}{
		"no commands":     {api.Batch{}, "there are 0 commands"},
		"too many":        {api.Batch{Commands: slices.Repeat([]api.Command{command(api.OpGet, "")}, limits.Small.Batch.Commands+1)}, "commands: there are 1025"},
		"unknown op":      {api.Batch{Commands: []api.Command{{Op: "sett", Key: long(1)}}}, `op: unknown operation "sett"`},
		"no key":          {api.Batch{Commands: []api.Command{{Op: api.OpGet}}}, "key: must not be empty"},
		"long key":        {api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: long(api.MaxKeyBytes + 1)}}}, "key: 4097 bytes"},
		"long value":      {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), Value: long(limits.Small.Value + 1)}}}, "value: 1048576 bytes"},
		"negative ttl":    {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), TTL: -1}}}, "ttl_ms: -1"},
		"two ttls":        {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), TTL: 1, KeepTTL: true}}}, "keep_ttl"},
		"needless value":  {api.Batch{Commands: []api.Command{{Op: api.OpIncrement, Key: long(1), Value: long(1)}}}, "increment does not support the field value"},
		"needless delta":  {api.Batch{Commands: []api.Command{{Op: api.OpAppend, Key: long(1), Delta: 1}}}, "append does not support the field delta"},
		"needless ttl":    {api.Batch{Commands: []api.Command{{Op: api.OpAppend, Key: long(1), TTL: 1}}}, "append does not support the field ttl_ms"},
		"ttl of a get":    {api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: long(1), KeepTTL: true}}}, "get does not support the field keep_ttl"},
		"needless report": {api.Batch{Commands: []api.Command{{Op: api.OpIncrement, Key: long(1), Report: true}}}, "increment does not support the field report"},
		"unknown if":      {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), If: "now"}}}, `if: unknown condition "now"`},
		"no version":      {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), If: api.IfVersion}}}, "version must not be empty"},
		"useless version": {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), Version: "1.1"}}}, "version is only allowed"},
		"no client":       {api.Batch{ID: &api.RequestID{}, Commands: []api.Command{{Op: api.OpGet, Key: long(1)}}}, "id.client: 0 bytes"},
		"too large":       {api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: long(1), Value: long(600 << 10)}, {Op: api.OpSet, Key: long(1), Value: long(600 << 10)}}}, "commands: the keys and values"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := new(Request).Parse(message.FromBatch(tt.batch), nil); err == nil || !strings.HasPrefix(err.Error(), tt.want) {
				t.Errorf("got %v, want %s...", err, tt.want)
			}
		})
	}
}

// TestAgainstAModel compares random batches with a model that only knows
// strings. The clock advances in between.
func TestAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := keyspace{}
		type value struct {
			data    string
			expires uint64
		}
		model := map[string]value{}
		clock := uint64(1)
		for lsn := range uint64(rapid.IntRange(1, 40).Draw(t, "batches")) {
			clock += uint64(rapid.IntRange(0, 20).Draw(t, "time"))
			next := map[string]value{}
			for k, v := range model {
				if v.expires == 0 || v.expires > clock {
					next[k] = v
				}
			}
			model = maps.Clone(next)
			var commands []api.Command
			refused := false
			var want []string
			for range rapid.IntRange(1, 4).Draw(t, "commands") {
				key := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")
				c := api.Command{
					Op: rapid.SampledFrom([]api.Op{api.OpGet, api.OpSet, api.OpDelete, api.OpAppend, api.OpExpire}).Draw(t, "op"), Key: []byte(key),
					Value: []byte(rapid.SampledFrom([]string{"", "x", "yy"}).Draw(t, "value")),
					If:    rapid.SampledFrom([]api.Condition{api.IfAny, api.IfAny, api.IfAbsent, api.IfPresent}).Draw(t, "if"),
					TTL:   int64(rapid.IntRange(0, 15).Draw(t, "ttl")), Report: rapid.Bool().Draw(t, "report"),
				}
				if !c.Op.TakesValue() {
					c.Value = nil
				}
				if c.Op != api.OpSet && c.Op != api.OpExpire {
					c.TTL = 0
				}
				c.Report = c.Report && (c.Op == api.OpSet || c.Op == api.OpDelete)
				commands = append(commands, c)
				v, found := next[key]
				if c.If == api.IfAbsent && found || c.If == api.IfPresent && !found {
					refused = true
					break
				}
				expires := uint64(0)
				if c.TTL != 0 {
					expires = clock + uint64(c.TTL)
				}
				answer := ""
				switch c.Op {
				case api.OpGet:
					answer = v.data
				case api.OpSet:
					next[key] = value{string(c.Value), expires}
				case api.OpDelete:
					delete(next, key)
				case api.OpAppend:
					answer = v.data + string(c.Value)
					next[key] = value{answer, v.expires}
				case api.OpExpire:
					if found {
						next[key] = value{v.data, expires}
					}
				}
				if c.Report {
					answer = v.data
				}
				want = append(want, answer)
			}
			results, err := s.do(clock, partition.Position{Epoch: 1, LSN: lsn + 1}, commands...)
			if refused {
				if !errors.Is(err, api.ErrConditionFailed) {
					t.Fatalf("%+v: %v, want a failed condition", commands, err)
				}
				continue
			}
			if err != nil {
				t.Fatalf("%+v: %v", commands, err)
			}
			for i, r := range results {
				if string(r.Value) != want[i] {
					t.Fatalf("command %d of %+v: %q, want %q", i, commands, r.Value, want[i])
				}
			}
			model = next
		}
		for k, v := range model {
			got := s[string(UserKey([]byte(k)))]
			if !got.Found || string(got.Data) != v.data || got.Expires != v.expires {
				t.Fatalf("%s: %+v, want %+v", k, got, v)
			}
		}
	})
}
