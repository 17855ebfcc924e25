//go:build planted

package controlsim

import (
	"strings"
	"testing"
)

// TestPlanted breaks one rule at a time. A schedule must detect each of them. A
// rule that can be broken undetected is not tested by the simulation.
func TestPlanted(t *testing.T) {
	const limit = 20000
	const primaries, writes, drained = "but that is", "has not got write", "nobody has ordered"
	const reads = "answers reads of"
	for rule, verdict := range map[simRule]string{
		breakWait: primaries, breakBarrier: primaries, breakAsked: primaries, breakRate: primaries, breakDeposed: primaries,
		breakConfirm: primaries, breakDeath: primaries, breakProof: primaries,
		breakMap: primaries, breakTerm: primaries, breakGiveUp: primaries, breakIncarnation: primaries,
		breakInSync: "is elected", breakKeep: writes, breakRollback: writes, breakAssignment: writes,
		breakRevoke: writes, breakSuspect: writes,
		breakSelf: drained, breakOrder: drained,
		breakReadWait: reads, breakReadMap: reads, breakReadTime: reads, breakDeparture: reads,
	} {
		t.Run(string(rule), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(limit) {
				opt := simOptionsOf(seed)
				opt.broken = rule
				if r := simulate(opt); strings.Contains(r.violation, verdict) {
					t.Logf("%s: convicted after %d seeds: %s", rule, seed+1, r.violation)
					return
				}
			}
			t.Errorf("%s: not convicted by %d seeds", rule, limit)
		})
	}
}
