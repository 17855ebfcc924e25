package kubernetes

import (
	"fmt"
	"slices"
	"testing"
)

// updateRule is how a version of the StatefulSet controller picks pods in a rolling update.
// No rule consults the PodDisruptionBudget.
type updateRule string

const (
	// highestFirst applies without the feature gate MaxUnavailableStatefulSet, which is off by
	// default through 1.36. It looks only at the pods above the one that it deletes.
	highestFirst updateRule = "without the gate"
	// allAvailable applies with the gate through 1.36. It deletes nothing while any pod is down.
	allAvailable updateRule = "with the gate"
	// downFirst applies with the gate from 1.37. It also deletes outdated pods that are down.
	downFirst updateRule = "with the gate of 1.37"
)

var updateRules = []updateRule{highestFirst, allAvailable, downFirst}

// syncSteps is how many steps a node's replicas need to catch up after it has started.
const syncSteps = 20

// model is a StatefulSet with its controller and kubelets. Time passes in steps.
// It omits the preStop hook, which only delays a stop.
type model struct {
	Manifests
	rule updateRule
	// template is the revision that the user has applied, and observed the one that the controller knows.
	template, observed int
	// pods has nil for an ordinal without a pod.
	pods    []*modelPod
	lastUID int
	// fails reports whether a pod cannot run, for example for lack of a machine.
	fails func(ordinal, revision int) bool
	// fewestInSync is the lowest number of nodes that were running and in sync at one time.
	fewestInSync int
}

type modelPod struct {
	uid, revision int
	// uptime counts the steps for which the node has run. It is 0 while the node is down.
	uptime      int
	terminating bool
}

// newModel returns a StatefulSet that has no pods yet.
func newModel(m Manifests, rule updateRule, replicas int) *model {
	return &model{Manifests: m, rule: rule, pods: make([]*modelPod, replicas), fails: func(int, int) bool { return false }}
}

// settle runs enough steps to replace every pod.
func (m *model) settle() {
	for range 3 * syncSteps * len(m.pods) {
		m.step()
	}
}

func (m *model) step() {
	for i, p := range m.pods {
		switch {
		case p == nil:
		case p.terminating:
			m.pods[i] = nil
		case m.fails(i, p.revision):
			p.uptime = 0
		default:
			p.uptime++
		}
	}
	m.fewestInSync = min(m.fewestInSync, m.count(m.inSync))
	m.reconcile()
}

func (m *model) count(is func(ordinal int) bool) (n int) {
	for i := range m.pods {
		if is(i) {
			n++
		}
	}
	return n
}

func (m *model) running(i int) bool  { return m.pods[i] != nil && m.pods[i].uptime > 0 }
func (m *model) inSync(i int) bool   { return m.pods[i] != nil && m.pods[i].uptime > syncSteps }
func (m *model) outdated(i int) bool { return m.pods[i] != nil && m.pods[i].revision != m.template }

// ready is the result of /readyz, which needs a quorum but no replicas in sync.
func (m *model) ready(i int) bool { return m.running(i) && m.count(m.running) > len(m.pods)/2 }

func (m *model) available(i int) bool { return m.ready(i) && !m.pods[i].terminating }

// reconcile is one pass of the controller.
func (m *model) reconcile() {
	for i := range m.pods {
		if m.pods[i] == nil {
			m.lastUID++
			m.pods[i] = &modelPod{uid: m.lastUID, revision: m.observed}
		}
		if m.Set.Spec.PodManagementPolicy != "Parallel" && !m.available(i) {
			return
		}
	}
	if m.Set.Spec.UpdateStrategy.Type == "OnDelete" {
		return
	}
	allUp := m.count(m.available) == len(m.pods)
	for i, p := range slices.Backward(m.pods) {
		outdated := p.revision != m.observed
		switch {
		case outdated && (allUp || m.rule == highestFirst):
			p.terminating = true
			return
		case outdated && m.rule == downFirst && !m.available(i):
			p.terminating = true
		case m.rule == highestFirst && !m.available(i):
			return
		}
	}
}

// evict is the Eviction API. It reports whether the PodDisruptionBudget allows the eviction.
func (m *model) evict(i int) bool {
	remaining := m.count(func(other int) bool { return other != i && m.available(other) })
	if !m.pods[i].terminating && remaining < len(m.pods)-m.budget.Spec.MaxUnavailable {
		return false
	}
	m.pods[i].terminating = true
	return true
}

// runningModel returns a StatefulSet whose nodes are all in sync.
func runningModel(m Manifests, rule updateRule, replicas int) *model {
	k := newModel(m, rule, replicas)
	for i := range k.pods {
		k.lastUID++
		k.pods[i] = &modelPod{uid: k.lastUID, uptime: syncSteps + 1}
	}
	k.fewestInSync = replicas
	return k
}

// forEachPodDown calls check for each controller, several cluster sizes, and each pod.
func forEachPodDown(t *testing.T, check func(t *testing.T, rule updateRule, replicas, down int)) {
	t.Helper()
	for _, rule := range updateRules {
		for replicas := 3; replicas <= 5; replicas++ {
			for down := range replicas {
				t.Run(fmt.Sprintf("%s/pod %d of %d", rule, down, replicas), func(t *testing.T) { check(t, rule, replicas, down) })
			}
		}
	}
}

func TestNewTemplateStopsNoSecondPod(t *testing.T) {
	t.Parallel()
	m := ReadManifests(t)
	forEachPodDown(t, func(t *testing.T, rule updateRule, replicas, down int) {
		k := runningModel(m, rule, replicas)
		k.fails = func(ordinal, _ int) bool { return ordinal == down }
		k.step()
		k.template, k.observed = 1, 1
		k.settle()
		if k.fewestInSync != replicas-1 {
			t.Errorf("only %d nodes were left", k.fewestInSync)
		}
	})
}

// A new cluster starts in the same way as one after a full stop.
func TestPodsStartAfterAFullStopWithoutAnyOneOfThem(t *testing.T) {
	t.Parallel()
	m := ReadManifests(t)
	forEachPodDown(t, func(t *testing.T, rule updateRule, replicas, down int) {
		k := newModel(m, rule, replicas)
		k.fails = func(ordinal, _ int) bool { return ordinal == down }
		k.settle()
		if ready := k.count(k.ready); ready != replicas-1 {
			t.Errorf("only %d pods are ready", ready)
		}
	})
}

// The defaults of Kubernetes fail the two tests above, which is why the manifest replaces both.
func TestDefaultPoliciesLoseTheQuorum(t *testing.T) {
	t.Parallel()
	rolling := runningModel(ReadManifests(t), highestFirst, 3)
	rolling.Set.Spec.UpdateStrategy.Type = "RollingUpdate"
	rolling.fails = func(ordinal, _ int) bool { return ordinal == 0 }
	rolling.template, rolling.observed = 1, 1
	rolling.settle()
	if rolling.fewestInSync > 1 {
		t.Errorf("a rolling update has left %d nodes, which is a quorum", rolling.fewestInSync)
	}

	ordered := newModel(ReadManifests(t), highestFirst, 3)
	ordered.Set.Spec.PodManagementPolicy = "OrderedReady"
	ordered.settle()
	if running := ordered.count(ordered.running); running != 1 {
		t.Errorf("an ordered start runs %d pods, want 1", running)
	}
}
