package nemesis

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// An injector has no [Cluster], so a row that needs one and does not say so would panic.
func TestInjectorRunsEveryFaultThatIsNotRealOnly(t *testing.T) {
	var refused []string
	for _, row := range faults {
		variants := row.variants
		if len(variants) == 0 || row.realOnly {
			variants = []string{""}
		}
		for _, variant := range variants {
			fault := Spec{Name: row.name, Variant: variant}.String()
			nodes := []string{"b"}
			if variant == oneLink || variant == primaryFromLeader || variant == delay {
				nodes = append(nodes, "c")
			}
			f := newFake()
			heal, err := Injector{Driver: f, Random: rand.New(rand.NewPCG(1, 1)), Note: t.Logf}.Inject(t.Context(), fault, nodes...)
			if err != nil && strings.HasSuffix(err.Error(), "needs real processes") {
				refused = append(refused, fault)
				continue
			}
			if err != nil || len(f.acts) == 0 {
				t.Fatalf("%s: %q, %v", fault, f.acts, err)
			}
			if err := heal(t.Context()); err != nil || f.trouble() != nil {
				t.Errorf("after %s: %v, %v", fault, err, f.trouble())
			}
		}
	}
	const want = "restart clock-at-start partition:primary-from-replicas partition:isolated netem:loss netem:reorder " +
		"membership failed-table corrupt:table rollback clone lost-majority"
	if got := strings.Join(refused, " "); got != want {
		t.Errorf("the injector refuses %s, want %s", got, want)
	}
}
