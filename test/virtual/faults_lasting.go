package virtual

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// steadyFor is how long an episode watches the roles while the links stay bad.
const steadyFor = 10 * time.Second

// keepLinksBad spoils the links of a few nodes, and judges progress before it ends that.
func keepLinksBad(e *episode) {
	victims := e.chooseVictims()
	if len(victims) == 0 {
		return
	}
	if e.rng.IntN(5) == 0 {
		e.strike("partition:halves", victims...)
	} else {
		for _, id := range victims {
			e.spoilLinks(id)
		}
	}
	// Earlier leases can hide a cut for a moment. A session that ends with such a lease is no flapping.
	leasesOver := time.After(2 * e.cluster.Map().Config.LeaseDuration)
	e.demandServiceOfReadyNodes(victims)
	<-leasesOver
	e.demandSteadyRoles(victims)
}

// chooseVictims returns a zone or some nodes without which the cluster must serve.
func (e *episode) chooseVictims() (victims []string) {
	status, err := e.adminClient().Status(e.t.Context())
	if err != nil {
		e.fail(Unhealthy, "the cluster", "it gives no status: %v", err)
	}
	m := e.cluster.Map()
	first := e.anyNode()
	candidates := []string{first, e.anyNode(), e.anyNode()}[:1+e.rng.IntN(3)]
	if zone := m.Node(first).Zone; zone != "" && e.rng.IntN(2) == 0 {
		candidates = slices.DeleteFunc(slices.Clone(e.members), func(id string) bool { return m.Node(id).Zone != zone })
	}
	for _, id := range candidates {
		if more := append(slices.Clone(victims), id); !slices.Contains(victims, id) && servesWithout(m, status.Voters, more) {
			victims = more
		}
	}
	return victims
}

// servesWithout reports whether the other nodes are a majority of all nodes and of the voters, and
// have enough copies of each partition.
func servesWithout(m *clusterkit.Map, voters, victims []string) bool {
	spared := func(ids []string) int {
		return len(slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(victims, id) }))
	}
	for _, p := range m.Partitions {
		if spared(p.Desired) < m.Config.MinInSync {
			return false
		}
	}
	return 2*len(victims) < len(m.Nodes) && 2*spared(voters) > len(voters)
}

// hasCopiesWithout reports whether each partition has enough members on the other nodes.
func hasCopiesWithout(m *clusterkit.Map, victims []string) bool {
	isVictim := func(member clusterkit.Member) bool { return slices.Contains(victims, member.Node) }
	for _, p := range m.Partitions {
		if len(slices.DeleteFunc(slices.Clone(p.Members), isVictim)) < m.Config.MinInSync {
			return false
		}
	}
	return true
}

// spoilLinks closes the ports of a node, delays all its links, or cuts some of them.
func (e *episode) spoilLinks(id string) {
	switch e.rng.IntN(5) {
	case 0:
		e.strike("partition:closed-ports", id)
	case 1:
		e.strike("netem:one-node:delay="+oneOf(e.rng, "25ms", "100ms", "400ms"), id)
	default:
		for range 1 + e.rng.IntN(len(e.members)/2) {
			e.cutLink(id, e.otherNode(id))
		}
	}
}

// cutLink cuts a link in one direction or both.
func (e *episode) cutLink(a, b string) {
	if e.rng.IntN(2) == 0 {
		a, b = b, a
	}
	if e.rng.IntN(2) == 0 {
		e.strike("partition:link", a, b)
	} else {
		e.now("drop what "+e.name(a)+" sends to "+e.name(b), func() { e.cluster.CutOneWay(a, b) })
	}
}

func (e *episode) demandServiceOfReadyNodes(victims []string) {
	began := time.Now()
	if err := await.Poll(servedWithin, func() error { return e.checkReadyNodes(victims) }); err != nil {
		e.fail(Unserved, "the cluster", "%s after the links became bad:\n%v", servedWithin, err)
	}
	e.story.tell("%s are ready and serve every partition, after %s", list(e.ready()), time.Since(began).Round(time.Millisecond))
}

// checkReadyNodes returns an error unless most nodes are ready, and each of these serves every partition.
// Fewer are enough if a victim, as the leader, has meanwhile given up copies that the others would need.
func (e *episode) checkReadyNodes(victims []string) error {
	<-time.After(5 * probePause) // each attempt costs many requests
	ready := e.ready()
	if len(ready) == 0 || 2*len(ready) <= len(e.members) && hasCopiesWithout(e.cluster.Map(), victims) {
		return fmt.Errorf("only %s are ready", list(ready))
	}
	errs := make([]error, len(ready))
	var probes sync.WaitGroup
	for i, id := range ready {
		probes.Go(func() { errs[i] = e.checkNode(e.t.Context(), id) })
	}
	probes.Wait()
	return errors.Join(errs...)
}

func (e *episode) checkNode(ctx context.Context, id string) error {
	kv := e.cluster.Store(id).Client()
	errs := make([]error, e.shape.partitions)
	var probes sync.WaitGroup
	for partition := range errs {
		probes.Go(func() { errs[partition] = writeAndRead(ctx, kv, e.shape.keyIn(partition, "probe/"+id+"/")) })
	}
	probes.Wait()
	for partition, err := range errs {
		if err != nil {
			return fmt.Errorf("partition-%d through %s: %w", partition, id, err)
		}
	}
	return nil
}

// ready returns the members whose GET /readyz succeeds. It needs no open port.
func (e *episode) ready() []string {
	return slices.DeleteFunc(e.running(), func(id string) bool {
		answer := httptest.NewRecorder()
		e.cluster.Node(id).Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/readyz", nil))
		return answer.Code != http.StatusOK
	})
}

// demandSteadyRoles fails if a node loses its session and opens another, or if a victim gives up all
// its primaries and gets one back.
func (e *episode) demandSteadyRoles(victims []string) {
	before := e.cluster.Map()
	var leadNothing []string
	for end := time.Now().Add(steadyFor); time.Now().Before(end); <-time.After(probePause) {
		m := e.cluster.Map()
		for _, n := range m.Nodes {
			was := before.Node(n.ID)
			if was.Alive && n.Incarnation > was.Incarnation || n.Incarnation > was.Incarnation+1 {
				e.fail(Flapping, n.ID, "it has lost its session and opened another one")
			}
		}
		for _, id := range victims {
			leads := leadsAny(m, id)
			switch {
			case leads && slices.Contains(leadNothing, id):
				e.fail(Flapping, id, "it is a primary again")
			case !leads && m.Node(id).Alive && slices.Contains(e.cluster.Node(id).SlowNodes(), id):
				leadNothing = append(leadNothing, id)
			}
		}
	}
	if err := await.Poll(2*probeWithin, func() error { return e.checkReadyNodes(victims) }); err != nil {
		e.fail(Unserved, "the cluster", "while the links stay bad:\n%v", err)
	}
}
