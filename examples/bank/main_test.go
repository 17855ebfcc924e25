package main

import (
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestATransferSurvivesItsPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		must(deposit.Call(t.Context(), "ann", payment{Amount: 1000}))
		must(transfer.Call(t.Context(), "ann", payment{Amount: 300, To: "bob"}))

		c.Kill(c.WaitPrimary("object/account/ann"))
		c.Advance(24 * time.Hour)

		expectBalance(t, "ann", 700)
		expectBalance(t, "bob", 300)
	})
}

func TestARefusedTransferChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kvtest.New(t, kvtest.Config{Nodes: 1, Open: open})
		must(deposit.Call(t.Context(), "ann", payment{Amount: 100}))

		_, err := transfer.Call(t.Context(), "ann", payment{Amount: 300, To: "bob"})
		if !errors.Is(err, errFunds) {
			t.Errorf("the transfer returns %v", err)
		}
		expectBalance(t, "ann", 100)
	})
}

func TestARequestCountsOnceOnAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		form := url.Values{"amount": {"1000"}, "request": {rand.Text()}}
		for _, node := range c.IDs() {
			resp, err := c.HTTPClient().PostForm("http://"+node+":8080/accounts/ann/deposit", form)
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("%s answers %v, %v", node, resp, err)
			}
			resp.Body.Close()
		}
		expectBalance(t, "ann", 1000)
	})
}

func expectBalance(t *testing.T, id string, want int64) {
	t.Helper()
	if a, err := accounts.Get(t.Context(), id); err != nil || a.Balance != want {
		t.Errorf("%s has %d, %v, want %d", id, a.Balance, err, want)
	}
}

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}
