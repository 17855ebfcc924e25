package objects

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// startReplaceable starts one node, which runs b.app as it is at each start.
func (b *bank) startReplaceable() *bank {
	b.Cluster = kvtest.New(b.t, kvtest.Config{
		Nodes:   1,
		Cluster: clusterkit.Config{PartitionCount: 3},
		Open: func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
			control.Logger = slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelWarn}))
			return b.app.Open(control, o)
		},
	})
	b.kv = b.Client()
	return b
}

// replace restarts the node with another release of the application.
func (b *bank) replace(app *App) {
	b.Stop("node-1")
	b.app = app
	b.Restart("node-1")
	b.WaitHealthy()
}

// status returns the warnings that kvctl status shows.
func (b *bank) status() string {
	b.t.Helper()
	status, err := b.kv.Status(b.t.Context())
	must(b.t, err)
	var all strings.Builder
	for _, w := range status.Warnings {
		all.WriteString(w.Message + "\n")
	}
	return all.String()
}

// awaitWarning waits until the status and the log have a text.
func (b *bank) awaitWarning(text string) {
	b.t.Helper()
	await.True(b.t, "the warning "+text, func() bool {
		return strings.Contains(b.status(), text) && b.hasLogged(strings.ReplaceAll(text, `"`, `\"`))
	})
}

type centsAccount struct{ Cents int }

func addCents(_ *Call, a *centsAccount, amount int) (int, error) {
	a.Cents += amount
	return a.Cents, nil
}

func TestAStartThatHidesDataWarnsBeforeAnyCall(t *testing.T) {
	type item struct{ Count int }
	type shop struct {
		Tagged int `json:"new_tag"`
		Price  float64
		Inner  item
		Spare  item `json:",omitzero"`
		List   []item
		ByName map[string]*item
	}
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).startReplaceable()
		must(t, b.run("ann", func(b *bank, c *Call, a *account) error {
			a.Balance = 1000
			b.add.Schedule(c, 24*time.Hour, "bob", 1)
			b.do.Schedule(c, 24*time.Hour, "bob", "text")
			return nil
		}))
		stored := []struct{ key, value, warning string }{
			{"shop/tag", `{"old_tag":1}`, `"shop" have the field "old_tag"`},
			{"shop/inner", `{"Inner":{"InStruct":1}}`, `"shop" have the field "InStruct"`},
			{"shop/list", `{"List":[{"Count":1},{"InSlice":1}]}`, `"shop" have the field "InSlice"`},
			{"shop/map", `{"ByName":{"a":{"InMap":1,"Second":2}}}`, `"shop" have the field "Second"`},
			{"shop/set", `{"Members":{"ann":{}}}`, `"shop" have the field "Members"`},
			{"shop/retyped", `{"Price":"high"}`, `"shop" cannot be read`},
			{"shop/rounded", `{"Price":9007199254740993}`, `"shop" have a number that this application would round`},
			{"customer/ann", `{}`, `"customer" are stored, but this application does not define`},
		}
		for _, s := range stored {
			b.set("object/"+s.key, s.value)
		}
		b.set("object/shop/spare", `{"Spare":{"Count":0}}`)
		b.set("object/shop/fine", `{"price":1.50,"Empty":0}`)

		app := NewApp()
		Method(Define[centsAccount](app, "account"), "do", addCents)
		restock := Method(Define[shop](app, "shop"), "restock", func(_ *Call, s *shop, _ None) (None, error) {
			s.Inner.Count++
			return None{}, nil
		})
		b.replace(app)
		b.awaitWarning(`"account" have the field "Balance"`)
		b.awaitWarning(`timers call the method "add" of the type "account", which this application does not define`)
		b.awaitWarning(`timers call the method "do" of the type "account" with an incompatible argument`)
		for _, s := range stored {
			b.awaitWarning(s.warning)
		}
		if status := b.status(); strings.Contains(status, "Empty") || strings.Contains(status, "Spare") || !strings.Contains(status, "objects.Migrate") {
			t.Errorf("the status warns of an empty field, or lacks the fix:\n%s", status)
		}

		expectError(t, errorOf(restock.Call(t.Context(), "rounded", None{})), ErrIncompatible, "9007199254740993")
		must(t, errorOf(restock.Call(t.Context(), "fine", None{})))
		must(t, b.kv.Delete(t.Context(), "object/customer/ann"))
		<-time.After(auditAgain)
		await.True(t, "the end of the warning", func() bool { return !strings.Contains(b.status(), "customer") })
	})
}

// A restore, or a newer version on another node, writes objects after the start.
func TestHiddenDataThatArriveLaterAreReportedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).startReplaceable()
		must(t, errorOf(b.add.Call(t.Context(), "ann", 1)))
		if status := b.status(); strings.Contains(status, "object") {
			t.Errorf("the status warns without a cause:\n%s", status)
		}
		<-time.After(2 * auditRetry) // if the first audit saw the next objects, the second would come a minute later
		b.set("object/account/called", `{"Balance":0,"Log":[],"Cents":1}`)
		b.set("object/account/read", `{"Balance":0,"Log":[],"Euros":1}`)
		must(t, errorOf(b.add.Call(t.Context(), "called", 1)))
		b.expect("read", 0)
		if !b.warns(`"Cents"`) || !b.warns(`"Euros"`) {
			t.Errorf("a call or a read has hidden a field in silence:\n%s", b.status())
		}
		b.set("object/customer/ann", `{}`)
		b.awaitWarning(`"customer" are stored`)
	})
}
