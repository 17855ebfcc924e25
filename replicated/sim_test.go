package replicated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// operation is one call of a client: of View if tag is "".
type operation struct{ tag string }

// register is what the history of a key has to look like: an update answers the tag of
// the update before it, and a view sees the tag of the last one. The output is nil if
// the outcome is unknown.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		if tag := input.(operation).tag; tag != "" {
			return output == nil || output == state, tag
		}
		return output == state, state
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%v -> %v", input, output) },
}

// history is what the clients have seen of one key.
type history struct {
	mu         sync.Mutex
	operations []porcupine.Operation
	// acknowledged and refused are the tags of updates that were certainly executed,
	// or certainly not.
	acknowledged, refused []string
}

func (h *history) add(client int, began time.Time, o operation, output any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	ended := time.Now().UnixNano()
	if output == nil {
		ended = math.MaxInt64
	} else if o.tag != "" {
		h.acknowledged = append(h.acknowledged, o.tag)
	}
	h.operations = append(h.operations, porcupine.Operation{ClientId: client, Input: o, Call: began.UnixNano(), Output: output, Return: ended})
}

// simulation runs clients on all nodes while nodes fail.
type simulation struct {
	*cluster[*ledger]
	keys    map[string]*history
	clients sync.WaitGroup
}

func (s *simulation) client(ctx context.Context, client int, random *rand.Rand) {
	keys := slices.Sorted(maps.Keys(s.keys))
	for i := 0; ctx.Err() == nil; i++ {
		key, began := keys[random.IntN(len(keys))], time.Now()
		h := s.keys[key]
		ids := s.started()
		at := func() *Store[*ledger] { return s.store(ids[random.IntN(len(ids))]) }
		tag := fmt.Sprintf("%d-%d", client, i)
		action := random.IntN(3)
		if client < 3 {
			action = 2 // never waits for an update that is delayed
		}
		switch action {
		case 0:
			answer, err := at().Update(context.Background(), key, []byte(tag))
			s.updated(h, client, began, tag, answer, err)
		case 1:
			// The same request through two nodes at the same time, and once more.
			answers, errs := make([][]byte, 3), make([]error, 3)
			var both sync.WaitGroup
			for n := range 2 {
				store := at()
				both.Go(func() { answers[n], errs[n] = store.UpdateOnce(context.Background(), key, []byte(tag), tag) })
			}
			both.Wait()
			answers[2], errs[2] = at().UpdateOnce(context.Background(), key, []byte(tag), tag)
			s.updatedOnce(h, client, began, tag, answers, errs)
		case 2:
			last, seen := "", map[string]int{}
			h.mu.Lock()
			before := slices.Clone(h.acknowledged)
			h.mu.Unlock()
			began = time.Now()
			err := at().View(context.Background(), key, func(l *ledger) error {
				if k := l.Keys[key]; k != nil {
					last, seen = k.Last, maps.Clone(k.Executed)
				}
				return nil
			})
			if err != nil {
				break
			}
			h.add(client, began, operation{}, last)
			for _, tag := range before {
				if seen[tag] != 1 {
					s.t.Errorf("%s: a view has update %s %d times", key, tag, seen[tag])
				}
			}
		}
		time.Sleep(time.Duration(random.IntN(int(100 * time.Millisecond))))
	}
}

// started returns the nodes that have a store. A node that is being added may have none yet.
func (s *simulation) started() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.stores))
}

func (s *simulation) updated(h *history, client int, began time.Time, tag string, answer []byte, err error) {
	switch {
	case err == nil:
		h.add(client, began, operation{tag}, string(answer))
	case errors.Is(err, ErrOutcomeUnknown):
		h.add(client, began, operation{tag}, nil)
	case errors.Is(err, ErrUnavailable):
		h.mu.Lock()
		defer h.mu.Unlock()
		h.refused = append(h.refused, tag)
	default:
		s.t.Errorf("update %s: %v", tag, err)
	}
}

// updatedOnce records calls with the same ID as one update.
func (s *simulation) updatedOnce(h *history, client int, began time.Time, tag string, answers [][]byte, errs []error) {
	err := errs[0]
	var answer []byte
	for i := range errs {
		if errs[i] == nil {
			if err == nil && answer != nil && string(answer) != string(answers[i]) {
				s.t.Errorf("update %s has the answers %q and %q", tag, answer, answers[i])
			}
			answer, err = append([]byte{}, answers[i]...), nil
		} else if err != nil && errors.Is(errs[i], ErrOutcomeUnknown) {
			err = errs[i]
		}
	}
	s.updated(h, client, began, tag, answer, err)
}

// delay stops the execution of commands on a node for some time.
func (s *simulation) delay(id string, d time.Duration) {
	all := s.store(id).machines
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, q := range all.queues {
		q.add(func() { time.Sleep(d) })
	}
}

// fault lets something happen to a node, and ends it again.
func (s *simulation) fault(random *rand.Rand) {
	ids := s.started()
	id := ids[random.IntN(len(ids))]
	for _, behind := range ids {
		if behind != id {
			s.delay(behind, 3*time.Second)
		}
	}
	time.Sleep(time.Second)
	pause := func() { time.Sleep(time.Duration(random.IntN(int(4 * time.Second)))) }
	switch kind := random.IntN(7); kind {
	case 0:
		s.Kill(id)
		pause()
		s.Restart(id)
	case 1:
		s.Stop(id)
		pause()
		s.Restart(id)
	case 2:
		s.Isolate(id)
		pause()
		s.Heal()
	case 3:
		s.Pause(id)
		pause()
		s.Resume(id)
	case 4: // a power failure of all nodes
		for _, id := range ids {
			s.Kill(id)
		}
		for _, id := range ids {
			s.Restart(id)
		}
	case 5: // all partitions leave the node and return; three nodes refuse that
		_ = s.Nodes()[0].Drain(context.Background(), id)
		pause()
		_ = s.Nodes()[0].Undrain(context.Background(), id)
	case 6: // a lost disk
		s.WaitHealthy()
		s.Kill(id)
		s.Wipe(id)
		s.Restart(id)
	}
	s.WaitReady()
	time.Sleep(time.Duration(random.IntN(int(4 * time.Second))))
}

// check compares the state at the primaries with what the clients have seen.
func (s *simulation) check() {
	s.t.Helper()
	s.WaitHealthy()
	if strings.Contains(s.log.String(), "differ") {
		s.t.Error("copies differ")
	}
	acknowledged := 0
	for key, h := range s.keys {
		executed := map[string]int{}
		s.view(key, func(l *ledger) {
			if k := l.Keys[key]; k != nil {
				executed = maps.Clone(k.Executed)
			}
		})
		for _, tag := range h.acknowledged {
			if executed[tag] != 1 {
				s.t.Errorf("%s: the acknowledged update %s was executed %d times", key, tag, executed[tag])
			}
		}
		for _, tag := range h.refused {
			if executed[tag] != 0 {
				s.t.Errorf("%s: update %s was executed, and its caller got ErrUnavailable", key, tag)
			}
		}
		for tag, n := range executed {
			if n != 1 {
				s.t.Errorf("%s: update %s was executed %d times", key, tag, n)
			}
		}
		if !porcupine.CheckOperations(register, h.operations) {
			s.t.Errorf("%s: the history is not linearizable", key)
		}
		acknowledged += len(h.acknowledged)
	}
	if s.t.Logf("%d updates were acknowledged", acknowledged); acknowledged < 200 {
		s.t.Error("these are too few for a test")
	}
}

// Clients on all nodes update and view a few keys, while nodes are killed, stopped, cut
// off and paused, and while one joins.
func TestNothingIsLostOrExecutedTwice(t *testing.T) {
	seeds, faults := 4, 12
	if testing.Short() {
		seeds, faults = 1, 5
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				s := &simulation{
					cluster: newCluster(t, 3, clusterkit.Config{PartitionCount: 4}, newLedger, Options{}),
					keys:    map[string]*history{},
				}
				s.WaitHealthy()
				for i := range 8 {
					s.keys[fmt.Sprintf("key-%d", i)] = &history{}
				}
				ctx, cancel := context.WithCancel(context.Background())
				for client := range 6 {
					random := rand.New(rand.NewPCG(uint64(seed), uint64(client+1)))
					s.clients.Go(func() { s.client(ctx, client, random) })
				}
				for i := range faults {
					if i == 2 {
						s.Add("node-4")
						s.WaitReady()
					}
					s.fault(random)
				}
				cancel()
				s.clients.Wait()
				s.check()
			})
		})
	}
}
