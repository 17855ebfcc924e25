package replicated

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// rules are what differs between the versions of a bank.
type rules struct {
	// overdraft is how far the balance may fall below zero.
	overdraft int
	// fee is taken for each payment, and no answer shows it.
	fee int
	// knowsBonus adds a command. savesPoints adds a field to the snapshot.
	knowsBonus, savesPoints bool
}

// bank is the state machine of the tests that deploy new versions. A command is a verb
// and a number.
type bank struct {
	Balance int
	Jobs    map[int]bool
	Archive []byte
	points  int
	rules   rules `replicated:"-"`
}

func (b *bank) Apply(c Command) ([]byte, error) {
	verb, number, _ := strings.Cut(string(c.Data), " ")
	n, _ := strconv.Atoi(number)
	switch {
	case verb == "deposit", verb == "bonus" && b.rules.knowsBonus:
		b.Balance += n
	case verb == "pay" && b.Balance-n < -b.rules.overdraft:
		return nil, errors.New("insufficient funds")
	case verb == "pay":
		b.Balance -= n + b.rules.fee
	case verb == "debit-and-panic":
		b.Balance -= n
		panic("no such account")
	case verb == "debit-and-refuse":
		b.Balance -= n
		return nil, errors.New("no such account")
	case verb == "award":
		b.points += n
	case verb == "archive":
		b.Archive = make([]byte, n)
	case verb == "push":
		b.Jobs[n] = true
	case verb == "pop", verb == "drop":
		for job := range b.Jobs {
			if delete(b.Jobs, job); verb == "drop" {
				break
			}
			return fmt.Append(nil, job), nil
		}
	default:
		return nil, ErrUnknownCommand
	}
	return nil, nil
}

func (b *bank) Snapshot(w io.Writer) error {
	e := gob.NewEncoder(w)
	if err := e.Encode(b); err != nil || !b.rules.savesPoints {
		return err
	}
	return e.Encode(b.points)
}

func (b *bank) Restore(r io.Reader) error {
	d := gob.NewDecoder(r)
	if err := d.Decode(b); err != nil || !b.rules.savesPoints {
		return err
	}
	return d.Decode(&b.points)
}

// banks is a cluster with one partition. Each node keeps the rules that it was started with.
type banks struct {
	*cluster[*bank]
	next atomic.Pointer[rules]
}

func newBanks(t *testing.T, nodes int, first rules) *banks {
	t.Helper()
	b := &banks{}
	b.next.Store(&first)
	b.cluster = newClusterOf(t, nodes, onePartition, func() func() *bank {
		r := *b.next.Load()
		return func() *bank { return &bank{Jobs: map[int]bool{}, rules: r} }
	}, &Options{}, func(o *clusterkit.Options) {
		if nodes == 1 {
			o.Bootstrap, o.Grow = false, true
		}
	})
	b.WaitHealthy()
	return b
}

// try sends a command to a running node.
func (b *banks) try(command string) ([]byte, error) {
	return b.store(b.Nodes()[0].GetMyNodeID()).Update(b.t.Context(), "key", []byte(command))
}

// do repeats a command until it is accepted, and returns the answer.
func (b *banks) do(command string) string {
	b.t.Helper()
	var answer []byte
	var err error
	b.Eventually("an answer to "+command, func() bool {
		answer, err = b.try(command)
		return !errors.Is(err, ErrUnavailable)
	})
	if err != nil {
		b.t.Fatalf("%s: %v", command, err)
	}
	return string(answer)
}

// refuse sends a command to each node, with and without an ID. All must refuse it.
func (b *banks) refuse(command, why string) {
	b.t.Helper()
	for _, id := range b.IDs() {
		_, err := b.store(id).Update(b.t.Context(), "key", []byte(command))
		_, errOnce := b.store(id).UpdateOnce(b.t.Context(), "key", []byte(command), command)
		for _, err := range []error{err, errOnce} {
			if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), why) {
				b.t.Fatalf("%s at %s: %v, want a refusal with %q", command, id, err, why)
			}
		}
	}
}

// deploy ends the nodes, and then starts them with other rules.
func (b *banks) deploy(r rules, end func(id string), ids ...string) {
	b.t.Helper()
	for _, id := range ids {
		end(id)
	}
	b.next.Store(&r)
	for _, id := range ids {
		b.Restart(id)
	}
	b.WaitHealthy()
}

// roll deploys other rules to one node after the other.
func (b *banks) roll(r rules) {
	b.t.Helper()
	for _, id := range b.IDs() {
		b.deploy(r, b.Stop, id)
	}
}

// expect checks the balance at the primary, and waits until all copies have it.
func (b *banks) expect(balance int) {
	b.t.Helper()
	b.view("key", func(s *bank) {
		if s.Balance != balance {
			b.t.Fatalf("the balance is %d, want %d", s.Balance, balance)
		}
	})
	for _, n := range b.Nodes() {
		id := n.GetMyNodeID()
		b.Eventually("the balance on "+id, func() bool {
			return holds(b.store(id), func(s *bank) bool { return s.Balance == balance })
		})
	}
}

// warns waits until the health of a node has a warning with this text.
func (b *banks) warns(id, text string) {
	b.t.Helper()
	client := b.HTTPClient()
	defer client.CloseIdleConnections()
	b.Eventually(id+" to warn of "+text, func() bool {
		resp, err := client.Get("http://" + id + ":8080/health/detailed")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		health, _ := io.ReadAll(resp.Body)
		return strings.Contains(string(health), text)
	})
}

// follower returns a node that is not the primary.
func (b *banks) follower() string {
	primary := b.WaitPrimary("key")
	return slices.DeleteFunc(b.IDs(), func(id string) bool { return id == primary })[0]
}
