package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// This file has the clients of TestEveryRestoredMomentIsConsistent, and checks a restore against their writes.

const (
	untilAccounts, untilBalance = 8, 1000
	// untilOrders is the number of orders at the start. The list starts with [severalParts] elements.
	untilOrders = 200
)

// orderedClient sends each write after the response to the previous one.
type orderedClient struct {
	name  string
	write func(ctx context.Context, n int) error
	// restored returns how many of the writes a store has, or an error if they are not the first ones.
	restored func(storeNumbers) (int, error)
	// sent and acknowledged have the times of the writes.
	sent, acknowledged []time.Time
}

// storeNumbers has the numbers in the values of a store, by the first part of their keys.
type storeNumbers map[string][]int

// paddedNumber makes the values large enough that a throttled snapshot outlasts a cut.
func paddedNumber(n int) string { return fmt.Sprintf("%0100d", n) }

// newOrderedClients stores the initial keys, and returns the clients that change them.
func newOrderedClients(t *testing.T, c *client.Client, seed uint64) []*orderedClient {
	order := func(ctx context.Context, verb string, n int, value ...string) error {
		_, err := c.Database(n%3).Command(ctx, append([]string{verb, fmt.Sprint("order/", n)}, value...)...)
		return err
	}
	list := func(ctx context.Context, verb string, values ...string) error {
		_, err := c.Database(5).Command(ctx, append([]string{verb, "list"}, values...)...)
		return err
	}
	for n := range untilOrders {
		must(t, "set an order", order(t.Context(), "SET", n, paddedNumber(n)))
	}
	var elements []string
	for n := range severalParts {
		elements = append(elements, paddedNumber(n))
	}
	must(t, "fill the list", list(t.Context(), "RPUSH", elements...))
	for n := range untilAccounts {
		runCommands(t, c, []string{"SET", fmt.Sprint("account/", n), strconv.Itoa(untilBalance)})
	}
	return []*orderedClient{
		queueClient("order", untilOrders,
			func(ctx context.Context, n int) error { return order(ctx, "SET", n, paddedNumber(n)) },
			func(ctx context.Context, n int) error { return order(ctx, "DEL", n) }),
		queueClient("list", severalParts,
			func(ctx context.Context, n int) error { return list(ctx, "RPUSH", paddedNumber(n)) },
			func(ctx context.Context, _ int) error { return list(ctx, "LPOP") }),
		tellerClient(c, "teller-1", rand.New(rand.NewPCG(seed, 1))),
		tellerClient(c, "teller-2", rand.New(rand.NewPCG(seed, 2))),
	}
}

// queueClient changes a range of numbers that begins as [0, initial). It adds the next two, and removes the first.
func queueClient(name string, initial int, add, remove func(ctx context.Context, number int) error) *orderedClient {
	write := func(ctx context.Context, n int) error {
		if n%3 == 2 {
			return remove(ctx, n/3)
		}
		return add(ctx, initial+n-n/3)
	}
	restored := func(store storeNumbers) (int, error) {
		numbers := store[name]
		if len(numbers) == 0 {
			return 0, fmt.Errorf("there is no %s", name)
		}
		for i := 1; i < len(numbers); i++ {
			if numbers[i] != numbers[i-1]+1 {
				return 0, fmt.Errorf("%d follows %d", numbers[i], numbers[i-1])
			}
		}
		removed := numbers[0]
		added := removed + len(numbers) - initial
		if removed != (added+removed)/3 {
			return 0, fmt.Errorf("%d numbers were added, and %d removed", added, removed)
		}
		return added + removed, nil
	}
	return &orderedClient{name: name, write: write, restored: restored}
}

// tellerClient moves money between accounts. Each transaction also counts itself.
func tellerClient(c *client.Client, name string, random *rand.Rand) *orderedClient {
	write := func(ctx context.Context, _ int) error {
		accounts, amount := random.Perm(untilAccounts), 1+random.Int64N(100)
		return c.Update(ctx, func(tx *client.Tx) error {
			if _, err := tx.Increment(fmt.Sprint("account/", accounts[0]), -amount); err != nil {
				return err
			}
			if _, err := tx.Increment(fmt.Sprint("account/", accounts[1]), amount); err != nil {
				return err
			}
			_, err := tx.Increment(name, 1)
			return err
		})
	}
	restored := func(store storeNumbers) (int, error) { return store.sum(name), nil }
	return &orderedClient{name: name, write: write, restored: restored}
}

func (s storeNumbers) sum(name string) (sum int) {
	for _, n := range s[name] {
		sum += n
	}
	return sum
}

// next sends the next write.
func (o *orderedClient) next(ctx context.Context) error {
	o.sent = append(o.sent, time.Now())
	if err := o.write(ctx, len(o.acknowledged)); err != nil {
		return err
	}
	o.acknowledged = append(o.acknowledged, time.Now())
	return nil
}

// check demands all writes that were acknowledged before the moment, and none that was sent after it. The
// moment is rounded down to a millisecond, but a write takes longer than that to reach a node.
func (o *orderedClient) check(store storeNumbers, moment time.Time) error {
	got, err := o.restored(store)
	atLeast, _ := slices.BinarySearchFunc(o.acknowledged, moment, time.Time.Compare)
	atMost, _ := slices.BinarySearchFunc(o.sent, moment, time.Time.Compare)
	switch {
	case err != nil:
		return fmt.Errorf("%s has a write without its predecessor: %w", o.name, err)
	case got < atLeast:
		return fmt.Errorf("%s has %d writes, but %d were acknowledged", o.name, got, atLeast)
	case got > atMost:
		return fmt.Errorf("%s has %d writes, but only %d were sent", o.name, got, atMost)
	default:
		return nil
	}
}

// readNumbers reads a whole store. It sorts the orders, and keeps the order of the list.
func readNumbers(t *testing.T, c *client.Client) storeNumbers {
	store := storeNumbers{}
	for item, err := range c.Scan(t.Context(), "", client.ScanOptions{AllDatabases: true}) {
		must(t, "scan", err)
		values := []string{string(item.Data)}
		if item.Type == "list" {
			values = nil
			for _, element := range runCommands(t, c.Database(item.Database), []string{"LRANGE", item.Key, "0", "-1"})[0].Items {
				values = append(values, element.Text)
			}
		}
		name, _, _ := strings.Cut(item.Key, "/")
		for _, value := range values {
			n, err := strconv.Atoi(value)
			must(t, "read "+item.Key, err)
			if name == "order" && item.Database != n%3 {
				t.Errorf("%s is in database %d", item.Key, item.Database)
			}
			store[name] = append(store[name], n)
		}
	}
	slices.Sort(store["order"])
	return store
}
