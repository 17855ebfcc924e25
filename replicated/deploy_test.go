package replicated

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

var generous = rules{overdraft: 1 << 30}

func TestLooserRuleAcceptsNoPastRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, rules{})
		b.do("deposit 1000")
		b.refuse("pay 3000", "insufficient funds")
		b.deploy(generous, b.Kill, b.IDs()...)
		b.expect(1000)
		if _, err := b.store("node-1").UpdateOnce(t.Context(), "key", []byte("pay 3000"), "pay 3000"); !errors.Is(err, ErrRefused) {
			t.Errorf("the repetition of a refused request: %v", err)
		}
		b.do("pay 3000")
		b.expect(-2000)
	})
}

func TestStricterRuleUndoesNoPayment(t *testing.T) {
	short.Skip(t)
	strict := rules{fee: 1}
	for name, deploy := range map[string]func(*banks){
		"all stop": func(b *banks) { b.deploy(strict, b.Stop, b.IDs()...) },
		"rolling":  func(b *banks) { b.roll(strict) },
		"one dies": func(b *banks) { b.deploy(strict, b.Kill, b.WaitPrimary("key")) },
	} {
		for nodes := 1; nodes <= 3; nodes++ {
			if nodes == 1 && name != "all stop" || nodes == 3 && name != "one dies" { // TestDeployUnderLoad has three
				continue
			}
			t.Run(fmt.Sprint(name, "/", nodes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newBanks(t, nodes, generous)
					b.do("pay 3000")
					deploy(b)
					b.expect(-3000)
				})
			})
		}
	}
}

// No answer shows the fee, so only a snapshot gives a new copy the right balance.
func TestNodeOfANewVersionJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 1, generous)
		b.do("pay 3000")
		b.next.Store(&rules{overdraft: generous.overdraft, fee: 1})
		b.Add("node-2")
		b.WaitHealthy()
		b.expect(-3000)
	})
}

func TestReplayThatAnswersDifferentlyStopsAndKeepsItsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, generous)
		b.do("pay 3000")
		b.deploy(rules{}, b.Kill, b.IDs()...)
		for _, id := range b.IDs() {
			b.warns(id, "start the version that accepted")
		}
		_, err := b.try("deposit 1")
		errView := b.store(b.WaitPrimary("key")).View(t.Context(), "key", func(*bank) error { return nil })
		for _, err := range []error{err, errView} {
			if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "start the version that accepted") {
				t.Errorf("a stopped copy answers %v", err)
			}
		}
		b.deploy(generous, b.Stop, b.IDs()...)
		b.expect(-3000)
		b.deploy(rules{}, b.Stop, b.IDs()...)
		b.expect(-3000)
	})
}

func TestOperatorAcceptsChangedAnswers(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 1, generous)
		b.do("deposit 1000")
		b.do("pay 3000")
		b.options.AcceptChangedAnswers = true
		b.deploy(rules{}, b.Kill, "node-1")
		b.expect(1000)
	})
}

// payWhile lets clients pay 1 again and again while f runs. Each payment is repeated until
// its outcome is known. It returns how many were accepted.
func (b *banks) payWhile(f func()) int {
	var paid atomic.Int64
	var clients sync.WaitGroup
	ctx, cancel := context.WithCancel(b.t.Context())
	defer cancel()
	ids := b.IDs()
	for client := range 4 {
		clients.Go(func() {
			for request, attempt := 0, client; b.t.Context().Err() == nil; attempt++ {
				_, err := b.store(ids[attempt%len(ids)]).UpdateOnce(b.t.Context(), "key", []byte("pay 1"), fmt.Sprint(client, "-", request))
				if err == nil {
					paid.Add(1)
				}
				if err == nil || errors.Is(err, ErrRefused) {
					if request++; ctx.Err() != nil {
						return
					}
				}
				<-time.After(40 * time.Millisecond)
			}
		})
	}
	b.Eventually("payments", func() bool { return paid.Load() > 10 })
	f()
	cancel()
	clients.Wait()
	return int(paid.Load())
}

func TestDeployUnderLoad(t *testing.T) {
	short.Skip(t)
	for name, deploy := range map[string]func(*banks){
		"rolling":  func(b *banks) { b.roll(rules{}); b.roll(generous) },
		"all stop": func(b *banks) { b.deploy(rules{}, b.Stop, b.IDs()...) },
	} {
		for _, archive := range []int{0, 2 * maxCarriedBytes} {
			t.Run(fmt.Sprint(name, "/", archive), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newBanks(t, 3, generous)
					b.do(fmt.Sprint("archive ", archive))
					b.expect(-b.payWhile(func() { deploy(b) }))
					for _, id := range b.IDs() {
						b.Eventually("no warnings on "+id, func() bool { return len(b.store(id).Warnings()) == 0 })
					}
					if strings.Contains(b.log.String(), "is replaced") {
						t.Error("a copy was deleted")
					}
				})
			})
		}
	}
}

// The only copy moves to a node of a stricter version, where it stops.
func TestPartitionMovesToANewVersion(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, generous)
		if err := errors.Join(b.Node("node-1").SetMinInSync(t.Context(), 1), b.Node("node-1").SetReplicationFactor(t.Context(), 1)); err != nil {
			t.Fatal(err)
		}
		b.WaitHealthy()
		b.deploy(rules{}, b.Stop, "node-2")
		moveTo := func(to string) {
			if from := b.Map().Partitions[0].Primary; from != to {
				if _, err := b.Node(from).Relocate(t.Context(), 0, clusterkit.Relocation{From: from, To: to}); err != nil {
					t.Fatal(err)
				}
			}
			b.WaitFor("one copy on "+to, func(m *clusterkit.Map) bool {
				return len(m.Partitions[0].Members) == 1 && m.Partitions[0].Primary == to
			})
			b.do("deposit 0")
		}
		b.WaitFor("one copy", func(m *clusterkit.Map) bool { return len(m.Partitions[0].Members) == 1 })
		moveTo("node-1")
		b.do(fmt.Sprint("archive ", 2*maxCarriedBytes))
		paid := b.payWhile(func() { moveTo("node-2") })
		b.view("key", func(s *bank) {
			if s.Balance != -paid {
				t.Errorf("the balance is %d, want %d", s.Balance, -paid)
			}
		})
	})
}

// A payment is on the disk of the primary alone when all nodes stop. It is committed after
// the deploy, with the outcome that the old rules gave it.
func TestUncommittedCommandSurvivesADeploy(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, generous)
		b.do("pay 1")
		primary, follower := b.WaitPrimary("key"), b.follower()
		b.Isolate(follower)
		paid := make(chan error)
		go func() {
			_, err := b.store(primary).Update(t.Context(), "key", []byte("pay 10"))
			paid <- err
		}()
		synctest.Wait()
		err := b.store(primary).View(t.Context(), "key", func(s *bank) error {
			if s.Balance != -1 {
				t.Errorf("a view shows the balance %d, which is not committed", s.Balance)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		b.Stop(primary)
		if err := <-paid; !errors.Is(err, ErrOutcomeUnknown) {
			t.Error(err)
		}
		b.Stop(follower)
		b.Heal()
		b.deploy(rules{}, func(string) {}, b.IDs()...)
		b.expect(-11)
	})
}

// The old copy stays stopped, because a snapshot of the new version could have fields that
// it would drop. If it is elected, it hands the partition over.
func TestCopyOfAnOldVersionStopsAndItsNodeContinues(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		newer := rules{knowsBonus: true}
		b := newBanks(t, 3, newer)
		old := b.WaitPrimary("key") // the plan prefers it
		b.next.Store(&rules{})
		b.Kill(old)
		b.do("bonus 5")
		b.Restart(old)
		b.warns(old, "start the newer version")
		b.next.Store(&newer)
		for _, id := range b.IDs() {
			b.WaitFor("three copies", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 3 })
			if id != old {
				b.Kill(id)
				b.do("deposit 1")
				b.Restart(id)
				b.WaitReady()
			}
		}
		if err := b.store(old).node.Failure(); err != nil {
			t.Error(err)
		}
		b.deploy(newer, b.Stop, old)
		b.expect(7)
	})
}

// No answer shows the fee, so the follower of the old version has another balance when it restarts.
func TestRestartedCopyTakesTheStateOfThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 3, generous)
		next := rules{overdraft: generous.overdraft, fee: 1}
		b.do("pay 1")
		primary := b.WaitPrimary("key")
		b.deploy(next, b.Stop, primary)
		b.WaitFor("the first primary", func(m *clusterkit.Map) bool { return m.Partitions[0].Primary == primary })
		b.do("pay 1")
		for _, id := range b.IDs() {
			if id != primary {
				b.deploy(next, b.Stop, id)
				<-time.After(2 * tickEvery) // a command would make the copy doubt its state anyway
				b.do("pay 1")
			}
		}
		b.Kill(primary)
		b.WaitPrimary("key")
		b.expect(-7)
	})
}

// renamed is a bank whose Balance has another name.
type renamed struct {
	Funds   int
	Jobs    map[int]bool
	Archive []byte
}

func (r *renamed) Apply(Command) ([]byte, error) { r.Funds++; return nil, nil }
func (r *renamed) Snapshot(w io.Writer) error    { return gob.NewEncoder(w).Encode(r) }
func (r *renamed) Restore(from io.Reader) error  { return gob.NewDecoder(from).Decode(r) }

func TestVersionThatRenamesAFieldStopsAndKeepsTheData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := func() StateMachine { return &bank{Jobs: map[int]bool{}} }
		version := first
		c := newClusterOf(t, 2, onePartition, func() func() StateMachine { return version }, &Options{}, func(*clusterkit.Options) {})
		deploy := func(create func() StateMachine) error {
			<-time.After(time.Second) // until both copies know what is committed
			c.Stop("node-1")
			c.Stop("node-2")
			version = create
			c.Restart("node-1")
			c.Restart("node-2")
			c.WaitReady()
			c.WaitPrimary("key")
			_, err := c.store("node-1").Update(t.Context(), "key", []byte("deposit 500"))
			return err
		}
		c.WaitHealthy()
		if err := deploy(first); err != nil {
			t.Fatal(err)
		}
		if err := deploy(func() StateMachine { return new(renamed) }); !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "renamed.Balance") {
			t.Errorf("the version with the new name answers %v", err)
		}
		if err := deploy(first); err != nil {
			t.Fatal(err)
		}
		c.view("key", func(s StateMachine) {
			if got := s.(*bank).Balance; got != 1000 {
				t.Errorf("the balance is %d", got)
			}
		})
	})
}
