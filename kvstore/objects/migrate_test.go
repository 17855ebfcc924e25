package objects

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

func toCents(old account) (centsAccount, error) { return centsAccount{Cents: old.Balance}, nil }

func TestRenamesSurviveADeployAndARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newBank(t).startReplaceable(), t.Context()
		first := b.app
		must(t, errorOf(b.add.CallOnce(ctx, "ann", 1000, "a request of the first release")))
		must(t, errorOf(b.add.Call(ctx, "only read", 7)))
		must(t, b.run("ann", func(b *bank, c *Call, _ *account) error { b.add.Schedule(c, time.Hour, "bob", 30); return nil }))

		second := NewApp()
		wallets := Define[centsAccount](second, "wallet")
		credit := Method(wallets, "credit", addCents).Formerly("add")
		wallets.Formerly("account")
		Migrate(wallets, 2, toCents)
		b.replace(second)
		must(t, errorOf(credit.CallOnce(ctx, "ann", 1000, "a request of the first release")))
		if cents, err := credit.Call(ctx, "ann", 5); cents != 1005 {
			t.Errorf("1000 + 5 = %d, %v", cents, err)
		}
		must(t, errorOf(credit.Call(ctx, "only read", 0)))
		b.Advance(time.Hour)
		sum := 0
		for o, err := range wallets.List(ctx, "") {
			must(t, err)
			sum += o.Value.Cents
		}
		if status := b.status(); sum != 1005+7+30 || strings.Contains(status, "objects") || strings.Contains(status, "timers") {
			t.Errorf("the sum is %d, and the warnings are:\n%s", sum, status)
		}

		b.replace(first)
		b.awaitWarning(`"account" cannot be read`)
		expectError(t, errorOf(b.add.Call(ctx, "ann", 1)), ErrIncompatible, "it has version 2")
		expectError(t, errorOf(b.accounts.Get(ctx, "bob")), ErrIncompatible, "it has version 2")
		b.expect("only read", 7)

		b.replace(second)
		if ann, err := wallets.Get(ctx, "ann"); ann.Cents != 1005 {
			t.Errorf("after the rollback, ann has %d, %v", ann.Cents, err)
		}
	})
}

// node-1 is upgraded and then killed, so the old release inherits objects that the new one has written.
func TestTwoReleasesTogetherCountEveryCallOrRefuseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, second := newBank(t), NewApp()
		wallets := Define[centsAccount](second, "wallet").Formerly("account")
		credit := Method(wallets, "credit", addCents).Formerly("add")
		Migrate(wallets, 2, toCents)
		apps := map[string]*App{"node-1": b.app, "node-2": b.app, "node-3": b.app}
		c := kvtest.New(t, kvtest.Config{
			Cluster: clusterkit.Config{PartitionCount: 3},
			Open: func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
				return apps[control.NodeID].Open(control, o)
			},
		})
		upgrade := func(id string) {
			c.Stop(id)
			apps[id] = second
			c.Restart(id)
			c.WaitHealthy()
		}
		var want [12]int
		addToAll := func(add *Func[int, int]) (refused int) {
			for i := range want {
				got, err := add.Call(t.Context(), fmt.Sprint(i), 5)
				if errors.Is(err, ErrIncompatible) {
					refused++
					continue
				}
				want[i] += 5
				if got != want[i] {
					t.Errorf("account %d has %d, %v, want %d", i, got, err, want[i])
				}
			}
			return refused
		}
		addToAll(b.add)
		upgrade("node-1")
		if refused := addToAll(b.add) + addToAll(credit); refused > 0 {
			t.Errorf("%d calls were refused during the deploy", refused)
		}
		c.Kill("node-1")
		if addToAll(b.add) == 0 {
			t.Error("the old release has met no migrated object")
		}
		c.Restart("node-1")
		c.WaitHealthy()
		upgrade("node-2")
		upgrade("node-3")
		if refused := addToAll(credit); refused > 0 {
			t.Errorf("%d calls were refused after the deploy", refused)
		}
	})
}

func TestMigrationsRunInOrderAndDropNothingUnread(t *testing.T) {
	type euros struct{ Cents float64 }
	wallets := Define[euros](NewApp(), "wallet")
	Migrate(wallets, 3, func(old centsAccount) (euros, error) {
		if old.Cents < 0 {
			return euros{}, errFunds
		}
		return euros{float64(10_000 / old.Cents)}, nil
	})
	Migrate(wallets, 2, toCents)
	must(t, wallets.app.check())
	for stored, want := range map[string]string{
		`{"Balance":100}`:                           `{"Cents":100}`,
		`["object.version",2,{"Cents":50}]`:         `{"Cents":200}`,
		`["object.version",3,{"Cents":1.5,"A":1}]`:  `{"Cents":1.5,"A":1}`,
		`["object.version",4,{"Cents":1}]`:          "it has version 4",
		`{"Balance":1000,"Cents":5}`:                `objects.account must read all of it: this version of the program does not know a field: "Cents"`,
		`{"Balance":1000,"Owners":{"ann":{}}}`:      `"Owners"`,
		`{"Balance":"much"}`:                        "the migration to version 2 has failed",
		`{"Balance":-1}`:                            "insufficient funds",
		`{"Balance":0}`:                             "it has panicked",
		`["object.version",-5,{"Balance":100}]`:     "the migration to version 2 has failed",
		`["object.version",2,{"Cents":50},"extra"]`: "the migration to version 3 has failed",
	} {
		value, err := wallets.upgrade([]byte(stored))
		if string(value) != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s becomes %s, %v, want %s", stored, value, err, want)
		}
	}
}

// Release 0.2.0 knows no versions, and decodes the stored value as it is.
func TestAReleaseWithoutVersionsCannotMisreadAMigratedObject(t *testing.T) {
	for _, value := range []string{`{"Balance":1}`, `5`, `"text"`, `[1]`} {
		stored := withVersion(2, []byte(value))
		for _, err := range []error{
			errorOf(codec.Open[account](stored)), errorOf(codec.Open[map[string]int](stored)), errorOf(codec.Open[int](stored)),
			errorOf(codec.Open[string](stored)), errorOf(codec.Open[[]string](stored)), errorOf(codec.Open[[]int](stored)),
		} {
			if err == nil {
				t.Errorf("a type reads %s", stored)
			}
		}
	}
}

func TestOpenNamesWrongMigrationsAndEarlierNames(t *testing.T) {
	b := newBank(t)
	same := func(n int) (int, error) { return n, errors.ErrUnsupported }
	Migrate(b.accounts, 2, toCents)
	Migrate(Define[int](b.app, "low"), 1, same)
	gap := Define[int](b.app, "gap")
	Migrate(gap, 2, same)
	Migrate(gap, 4, same)
	Migrate(gap, 4, same)
	Define[int](b.app, "wallet").Formerly("low")
	b.add.Formerly("do")
	_, err := b.app.Open(clusterkit.Options{DataDir: t.TempDir()}, kvstore.Options{})
	for _, text := range []string{
		"returns objects.centsAccount: return objects.account", "give its first migration version 2", "version 3 has no migration",
		`version 4 of type "gap": it is defined twice`, `earlier name "low" of type "wallet"`, `earlier name "do" of method "add"`,
	} {
		expectError(t, err, ErrInvalid, text)
	}
}
