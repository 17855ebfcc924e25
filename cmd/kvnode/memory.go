package main

import (
	"cmp"
	"fmt"
	"log/slog"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/skshohagmiah/clusterkit/internal/memory"
)

// validateMemory checks MEMORY_BUDGET. Zero is the default.
func (c *config) validateMemory() error {
	if c.store.MemoryBudget == 0 {
		return nil
	}
	if err := memory.Budget(c.store.MemoryBudget).Check(memory.ReadLimits().Hard); err != nil {
		return fmt.Errorf("MEMORY_BUDGET: %w", err)
	}
	return nil
}

// claimMemory returns the budget for the options of the store. If MEMORY_BUDGET or a cgroup
// limits the node, Go frees memory sooner when it nears what the caches leave of the budget.
func (c *config) claimMemory(log *slog.Logger) int64 {
	budget := memory.Budget(c.store.MemoryBudget)
	limits := memory.ReadLimits()
	if limits.Contained() && int64(budget) > limits.Usable {
		log.Warn("MEMORY_BUDGET is above the limit at which the kernel slows this node down: lower it, or raise MemoryHigh",
			"budget_bytes", int64(budget), "limit_bytes", limits.Usable)
	}
	if budget == 0 && limits.Contained() {
		budget = limits.ProcessBudget()
	}
	processGC.maxGarbage.Store(cmp.Or(budget, limits.SharedBudget()).Garbage())
	if budget == 0 {
		return 0
	}
	_, err := memlimit.Set(memlimit.WithProvider(memlimit.Limit(uint64(budget.Heap())))) // GOMEMLIMIT overrides it
	if err != nil {
		log.Warn("the node may exceed its memory budget", "error", err)
	}
	if budget < memory.MinBudget {
		return 0 // the default has the smallest caches
	}
	return int64(budget)
}
