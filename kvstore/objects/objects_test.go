package objects

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http/httptest"
	"os"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

func TestOpenNamesEveryWrongDefinitionAndWritesNothing(t *testing.T) {
	type hidden struct{ balance int } //nolint:unused // Open finds it
	b := newBank(t)
	Define[hidden](b.app, "hidden")
	Define[account](b.app, "account")
	slash := Define[int](b.app, "a/b")
	Method(slash, "m", func(*Call, *int, any) (chan int, error) { return nil, errFunds })
	control := clusterkit.Options{DataDir: t.TempDir()}
	_, err := b.app.Open(control, kvstore.Options{})
	for _, text := range []string{"hidden.balance is not exported", `type "account": it is defined twice`, `"a/b": the name is invalid`, "is an interface", "chan int"} {
		expectError(t, err, ErrInvalid, text)
	}
	if files, _ := os.ReadDir(control.DataDir); len(files) > 0 {
		t.Errorf("Open has written %v", files)
	}
	expectError(t, errorOf(b.add.Call(t.Context(), "ann", 1)), ErrUnavailable, "App.Open")
	control.Config = &clusterkit.Config{Hash: clusterkit.HashXX64}
	expectError(t, errorOf(NewApp().Open(control, kvstore.Options{})), clusterkit.ErrOptions, "Config.Hash")
}

func TestFailedMethodsLeaveNoTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		floats := Define[float64](b.app, "float")
		divide := Method(floats, "divide", func(_ *Call, f *float64, by float64) (None, error) { *f = 1 / by; return None{}, nil })
		b.start(1)
		must(t, errorOf(b.add.Call(t.Context(), "ann", 1000)))
		for _, tc := range []struct {
			want error
			text string
			then script
		}{
			{errFunds, "insufficient", func(*bank, *Call, *account) error { return errors.Join(os.ErrClosed, errFunds) }},
			{os.ErrNotExist, "no such file", func(*bank, *Call, *account) error { return errorOf(os.Open("missing")) }},
			{ErrRefused, "\uFFFD", func(*bank, *Call, *account) error { return errors.New(strings.Repeat("\xff.", 1<<20)) }},
			{ErrRefused, "panicked: between debit and credit", func(*bank, *Call, *account) error { panic("between debit and credit") }},
			{ErrInvalid, "goroutine", func(*bank, *Call, *account) error { goruntime.Goexit(); return nil }},
			{ErrInvalid, "id: must not be empty", func(b *bank, c *Call, _ *account) error { b.add.Schedule(c, 0, "", 1); return nil }},
			{ErrTooLarge, "divide it", func(_ *bank, _ *Call, a *account) error { a.Log = make([]int, 1<<19); return nil }},
			{ErrRefused, "use Func.Schedule", func(b *bank, c *Call, _ *account) error { return errorOf(b.add.Call(c.Context(), "bob", 1)) }},
		} {
			expectError(t, b.run("ann", func(b *bank, c *Call, a *account) error {
				a.Balance -= 300
				b.add.Schedule(c, time.Hour, "bob", 300)
				return tc.then(b, c, a)
			}), tc.want, tc.text)
		}
		if err := b.run("ann", func(*bank, *Call, *account) error { return ErrOutcomeUnknown }); errors.Is(err, ErrOutcomeUnknown) {
			t.Error("a refusal looks like an unknown outcome")
		}
		b.expect("ann", 1000)
		if keys := b.keys(""); len(keys) != 1 || !b.hasLogged("objects_test.go") {
			t.Errorf("the keys are %q, or the log lacks the stack", keys)
		}
		expectError(t, errorOf(divide.Call(t.Context(), "x", 0)), ErrInvalid, "finite")
		expectError(t, errorOf(divide.Call(t.Context(), "x", math.NaN())), ErrInvalid, "the argument")
		expectError(t, errorOf(b.add.Call(t.Context(), "\xff", 1)), ErrInvalid, "UTF-8")
		expectError(t, errorOf(b.add.Call(t.Context(), strings.Repeat("x", MaxIDBytes+1), 1)), ErrTooLarge, "id:")
		expectError(t, errorOf(b.do.Call(t.Context(), "ann", strings.Repeat("x", MaxBytes))), ErrTooLarge, "the argument")
	})
}

func TestObjectsAreCreatedListedAndDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		Define[int](b.app, "account2")
		b.start(1)
		b.set("object/account2/ann", "1")
		want := map[string]int{"ann": 1, "a/b": 2, "{tag}ü\n": 3, strings.Repeat("x", MaxIDBytes): 4}
		for id, amount := range want {
			must(t, errorOf(b.add.Call(t.Context(), id, amount)))
		}
		must(t, errorOf(b.add.Call(t.Context(), "only read", 0)))
		must(t, b.run("zero", func(_ *bank, c *Call, _ *account) error { c.Create(); return nil }))
		want["zero"] = 0
		list := func(prefix string) map[string]int {
			got := map[string]int{}
			for o, err := range b.accounts.List(t.Context(), prefix) {
				must(t, err)
				got[o.ID] = o.Value.Balance
			}
			return got
		}
		if all, some := list(""), list("a"); !maps.Equal(all, want) || len(some) != 2 {
			t.Errorf("the lists are %v and %v", all, some)
		}
		must(t, errors.Join(b.accounts.Delete(t.Context(), "ann"), b.accounts.Delete(t.Context(), "absent")))
		must(t, b.run("a/b", func(_ *bank, c *Call, _ *account) error {
			if c.Delete(); !c.Exists() || c.ID() != "a/b" {
				return errors.New("the call is for another object")
			}
			return nil
		}))
		if left := list("a"); len(left) > 0 {
			t.Errorf("%v are left", left)
		}
	})
}

// The node has the older version. A newer one has written the object, and sends the calls.
func TestOlderVersionKeepsOrRefusesWhatItDoesNotKnow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		replace := Method(b.accounts, "replace", func(_ *Call, a *account, with account) (None, error) { *a = with; return None{}, nil })
		b.start(1)
		b.set("object/account/ann", `{"Balance":1,"Log":[],"Limit":500}`)
		must(t, errorOf(b.add.Call(t.Context(), "ann", 1)))
		type newer struct{ Balance, Limit int }
		expectError(t, errorOf((&Func[newer, None]{replace.method}).Call(t.Context(), "ann", newer{5, 7})), ErrIncompatible, `"Limit"`)
		expectError(t, errorOf((&Func[int, int]{&method{typ: replace.typ, storedName: "ad"}}).Call(t.Context(), "ann", 1)), ErrIncompatible, `no method "ad"`)
		if v, err := b.kv.Get(t.Context(), "object/account/ann"); string(v.Data) != `{"Balance":2,"Limit":500,"Log":[]}` {
			t.Errorf("the value is %s, %v", v.Data, err)
		}
		for _, value := range []string{`{"Balance":1.5}`, ``, `hello`} {
			b.set("object/account/bob", value)
			expectError(t, errorOf(b.add.Call(t.Context(), "bob", 1)), ErrIncompatible, "object/account/bob")
			expectError(t, errorOf(b.accounts.Get(t.Context(), "bob")), ErrIncompatible, "object/account/bob")
		}
	})
}

func TestRepeatedAndLateAttemptsRunNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(1)
		attempt := func(number uint64, amount string) (string, error) {
			answer, err := b.runtime().host.Do(t.Context(), 0, []byte(command.Call), []byte("object/account/ann"),
				[]byte("caller"), binary.BigEndian.AppendUint64(nil, number), []byte("add"), []byte(amount))
			return string(answer), err
		}
		refused, _ := attempt(255, "-5")
		must(t, errorOf(b.add.Call(t.Context(), "ann", 10)))
		if again, err := attempt(255, "-5"); again != refused || !strings.Contains(again, "insufficient") {
			t.Errorf("the refusal %q became %q, %v", refused, again, err)
		}
		for range 2 {
			if answer, err := attempt(256, "1"); answer != "r11" {
				t.Errorf("the answer is %q, %v", answer, err)
			}
		}
		expectError(t, errorOf(attempt(255, "-5")), ErrInvalid, "later call")
		b.expect("ann", 11)
	})
}

func TestErrorsAndRequestIDsWorkOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(3)
		for _, ctx := range b.onEachNode() {
			if balance, err := b.add.CallOnce(ctx, "ann", 100, "first"); balance != 100 {
				t.Errorf("the balance is %d, %v", balance, err)
			}
			_, err := b.add.Call(ctx, "ann", -300)
			expectError(t, err, errFunds, "200 are missing")
			w := httptest.NewRecorder()
			if WriteHTTP(w, 0, err); w.Code != 409 || errors.Is(err, os.ErrClosed) {
				t.Errorf("the status is %d, or %v matches any error", w.Code, err)
			}
		}
	})
}

func TestAMethodThatHangsBlocksItsObjectUntilTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(3)
		for _, node := range b.onEachNode() {
			entered, released := make(chan struct{}), make(chan struct{})
			ctx, cancel := context.WithTimeout(node, time.Second)
			var calling sync.WaitGroup
			calling.Go(func() {
				_, err := b.do.Call(ctx, "{a}slow", named(func(_ *bank, _ *Call, a *account) error {
					close(entered)
					<-released
					a.Balance = 1000
					return nil
				}))
				expectError(t, err, context.DeadlineExceeded, "")
			})
			<-entered
			for _, other := range b.onEachNode() {
				must(t, errorOf(b.add.Call(other, "{a}quick", 1)))
			}
			must(t, errorOf(b.add.Call(node, "{a}slow", 1)))
			calling.Wait()
			close(released)
			cancel()
		}
		b.expect("{a}slow", 3)
	})
}

func TestCallsTakeEffectOnceWhileANodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(3)
		nodes := b.onEachNode()
		for _, id := range b.IDs() {
			b.Disk(id).SetDelay(5 * time.Millisecond) // so that calls are under way during the stop
		}
		const callers, calls = 6, 30
		increment := named(func(b *bank, c *Call, a *account) error {
			a.Balance++
			b.add.Schedule(c, 0, "sum", 1)
			return nil
		})
		var calling sync.WaitGroup
		var balances sync.Map
		for i := range callers {
			calling.Go(func() {
				for k := range calls {
					id := fmt.Sprint(k % 5)
					balance, err := b.do.Call(nodes[i%2], id, increment)
					if _, seen := balances.LoadOrStore(fmt.Sprint(id, " ", balance), true); seen || err != nil {
						t.Errorf("%s has %d, twice or with the error %v", id, balance, err)
					}
				}
			})
		}
		<-time.After(30 * time.Millisecond)
		b.Stop("node-3")
		calling.Wait()
		b.awaitDelivery()
		b.expect("sum", callers*calls)
		b.expect("0", callers*calls/5)
		expectError(t, errorOf(b.add.Call(nodes[2], "ann", 1)), ErrUnavailable, "stopped")
	})
}

func TestACallFromATestSurvivesTheLossOfAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(3)
		slow := named(func(_ *bank, _ *Call, a *account) error {
			<-time.After(100 * time.Millisecond)
			a.Balance++
			return nil
		})
		for i := range 3 {
			sender, err := b.app.node(t.Context())
			must(t, err)
			var calling sync.WaitGroup
			calling.Go(func() {
				if balance, err := b.do.Call(t.Context(), "ann", slow); balance != i+1 {
					t.Errorf("call %d returns %d, %v", i+1, balance, err)
				}
			})
			<-time.After(50 * time.Millisecond)
			b.Kill(sender.host.ID)
			calling.Wait()
			b.Restart(sender.host.ID)
			b.expect("ann", i+1)
			b.WaitHealthy()
		}
	})
}

func TestAnAppIsOpenInOneClusterAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(1)
		expectError(t, errorOf(b.app.Open(clusterkit.Options{DataDir: t.TempDir()}, kvstore.Options{})), ErrInvalid, "open already")
		b.Stop("node-1")
		expectError(t, errorOf(b.accounts.Get(t.Context(), "ann")), ErrUnavailable, "stopped")
		b.start(1)
		if err := errorOf(b.add.Call(t.Context(), "ann", 1)); err != nil {
			t.Errorf("in a second cluster: %v", err)
		}
	})
}
