package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// txNode returns a client of a node on which every key has the value 1. refuse returns the error for
// a batch, or nil. sent returns the batches so far, each as its number of ID and its operations.
func txNode(t *testing.T, cfg Config, refuse func(api.Batch) *api.Error) (c *Client, sent func() []string) {
	var mu sync.Mutex
	var batches []string
	addr, _ := fakeNode(t, func(w http.ResponseWriter, r *http.Request, _ int64) {
		var b api.Batch
		if err := json.NewDecoder(r.Body).Decode(&b); err != nil {
			t.Error(err)
		}
		words := []string{"-"}
		if b.ID != nil {
			words[0] = fmt.Sprint(b.ID.Seq)
		}
		for _, c := range b.Commands {
			words = append(words, string(c.Op))
		}
		mu.Lock()
		defer mu.Unlock()
		batches = append(batches, strings.Join(words, " "))
		if err := refuse(b); err != nil {
			w.WriteHeader(err.Code.Status())
			json.NewEncoder(w).Encode(api.ErrorBody{Error: err})
			return
		}
		resultsFor(w, len(b.Commands), api.Result{Found: true, Value: []byte("1"), Version: "3.7"})
	})
	cfg.Endpoints = []string{addr}
	return newClientWith(t, cfg), func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(batches)
	}
}

func has(b api.Batch, op api.Op) bool {
	return slices.ContainsFunc(b.Commands, func(c api.Command) bool { return c.Op == op })
}

// readTwoWriteOne reads a, and increments b.
func readTwoWriteOne(tx *Tx) error {
	if _, err := tx.Get("a"); err != nil {
		return err
	}
	_, err := tx.Increment("b", 1)
	return err
}

func wantSent(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("the batches are\n%q, want\n%q", got, want)
	}
}

var errChanged = api.ErrConditionFailed.With("command", "0")

func TestUpdateReservesItsKeysAfterTwoConflicts(t *testing.T) {
	c, sent := txNode(t, Config{RequestIDs: OnNoWrite}, func(b api.Batch) *api.Error {
		if has(b, api.OpSet) && b.ID.Seq < 3 {
			return errChanged
		}
		return nil
	})
	if err := c.Update(t.Context(), readTwoWriteOne); err != nil {
		t.Fatal(err)
	}
	wantSent(t, sent(), "- get", "- get", "1 head set", "- get get", "2 head set", "3 reserve reserve", "- get get", "3 head set")
}

func TestUnknownOutcomeIsNoConflict(t *testing.T) {
	retries := 0
	c, sent := txNode(t, Config{ShouldRetry: func(Retry) bool { retries++; return retries == 1 }}, func(b api.Batch) *api.Error {
		if has(b, api.OpSet) {
			return api.ErrOutcomeUnknown
		}
		return nil
	})
	if err := c.Update(t.Context(), readTwoWriteOne); !errors.Is(err, api.ErrOutcomeUnknown) || IsCertain(err) {
		t.Errorf("the error is %v", err)
	}
	wantSent(t, sent(), "- get", "- get", "1 head set", "1 head set")
}

func TestFailureThatCannotBeValidatedIsNotReturned(t *testing.T) {
	c, _ := txNode(t, Config{ShouldRetry: func(Retry) bool { return false }}, func(b api.Batch) *api.Error {
		if has(b, api.OpHead) {
			return api.ErrUnavailable
		}
		return nil
	})
	errOwn := errors.New("they differ")
	for name, fail := range map[string]func() error{"error": func() error { return errOwn }, "panic": func() error { panic(errOwn) }} {
		err := c.Update(t.Context(), func(tx *Tx) error { return errors.Join(readTwoWriteOne(tx), fail()) })
		if !errors.Is(err, api.ErrUnavailable) || errors.Is(err, errOwn) || !strings.Contains(err.Error(), errOwn.Error()) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestConflictsEndWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// The client logs each conflict.
	c, _ := txNode(t, Config{Logger: slog.New(slog.NewTextHandler(onWrite(cancel), &slog.HandlerOptions{Level: slog.LevelDebug}))}, func(b api.Batch) *api.Error {
		if has(b, api.OpSet) {
			return errChanged
		}
		return nil
	})
	err := c.Update(ctx, readTwoWriteOne)
	if !errors.Is(err, api.ErrConflict) || !errors.Is(err, context.Canceled) || !IsCertain(err) || !strings.Contains(err.Error(), `"a"`) {
		t.Errorf("the error is %v", err)
	}
}

type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func TestReservationEndsWithAnAttemptThatWritesNothing(t *testing.T) {
	c, sent := txNode(t, Config{}, func(b api.Batch) *api.Error {
		if has(b, api.OpSet) {
			return errChanged
		}
		return nil
	})
	calls, errOwn := 0, errors.New("insufficient funds")
	err := c.Update(t.Context(), func(tx *Tx) error {
		if calls++; calls > reserveAfter {
			return errOwn
		}
		return readTwoWriteOne(tx)
	})
	if !errors.Is(err, errOwn) {
		t.Errorf("the error is %v", err)
	}
	wantSent(t, sent()[5:], "3 reserve reserve", "- get get", "3 head head")
}
