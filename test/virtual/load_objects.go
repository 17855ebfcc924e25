package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/objects"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	accountCount = 4
	// deliveredWithin is how long the last timers may take on a healthy cluster.
	deliveredWithin = 15 * time.Second
)

// bank is the application on each node. An account lists the payments that it has sent and received.
type bank struct {
	app      *objects.App
	accounts *objects.Type[account]
	pay      *objects.Func[payment, objects.None]
}

type account struct{ Sent, Received []string }

type payment struct {
	ID, From, To string
	Delay        time.Duration
}

func newBank() *bank {
	b := &bank{app: objects.NewApp()}
	b.accounts = objects.Define[account](b.app, "account")
	receive := objects.Method(b.accounts, "receive", func(_ *objects.Call, a *account, id string) (objects.None, error) {
		a.Received = append(a.Received, id)
		return objects.None{}, nil
	})
	b.pay = objects.Method(b.accounts, "pay", func(c *objects.Call, a *account, p payment) (objects.None, error) {
		a.Sent = append(a.Sent, p.ID)
		receive.Schedule(c, p.Delay, p.To, p.ID)
		return objects.None{}, nil
	})
	return b
}

// transfers repeats each payment on random nodes until one acknowledges it. Each must be sent
// once, and its timer must deliver it once.
type transfers struct {
	campaign *campaign
	// acknowledged has the IDs of all payments before the open one.
	acknowledged []string
	open         *payment
}

func accountID(i int) string { return fmt.Sprint("account-", i) }

func startTransfers(c *campaign) {
	t := &transfers{campaign: c}
	c.repeat(t.attempt)
	c.finally(t.finish)
}

func (t *transfers) attempt(ctx context.Context, rng *rand.Rand) {
	if t.open == nil {
		t.open = &payment{
			ID:    fmt.Sprint("payment-", len(t.acknowledged)),
			From:  accountID(rng.IntN(accountCount)),
			To:    accountID(rng.IntN(accountCount)),
			Delay: oneOf(rng, 0, time.Second),
		}
	}
	p := t.campaign.anyProcess(rng)
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	if _, err := p.bank.pay.CallOnce(ctx, t.open.From, *t.open, t.open.ID); err == nil {
		t.acknowledged = append(t.acknowledged, t.open.ID)
		t.open = nil
	}
}

func (t *transfers) finish(ctx context.Context) {
	c := t.campaign
	b := c.process(c.members[0]).bank
	var sent []string
	err := await.Poll(deliveredWithin, func() error {
		all, err := b.total(ctx)
		sent = all.Sent
		if err == nil && !slices.Equal(all.Sent, all.Received) {
			return fmt.Errorf("the payments %v were sent, and %v were received", all.Sent, all.Received)
		}
		return err
	})
	if err != nil {
		c.story.found(check.Unbalanced, "the objects", "%v", err)
		return
	}
	for _, id := range t.acknowledged {
		if !slices.Contains(sent, id) {
			c.story.found(check.Lost, id, "its call was acknowledged")
		}
	}
	if len(slices.Compact(slices.Clone(sent))) < len(sent) {
		c.story.found(check.Duplicated, "the objects", "the payments %v were sent", sent)
	}
}

// total returns the sorted payments of all accounts.
func (b *bank) total(ctx context.Context) (all account, err error) {
	for i := range accountCount {
		a, err := b.accounts.Get(ctx, accountID(i))
		if err != nil && !errors.Is(err, objects.ErrNotFound) {
			return account{}, err
		}
		all.Sent = append(all.Sent, a.Sent...)
		all.Received = append(all.Received, a.Received...)
	}
	slices.Sort(all.Sent)
	slices.Sort(all.Received)
	return all, nil
}
