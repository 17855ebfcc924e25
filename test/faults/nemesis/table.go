package nemesis

import (
	"context"
	"slices"
	"strings"
)

// fault is a row of the table.
type fault struct {
	name string
	// does describes the effect in a few words.
	does     string
	variants []string
	params   params
	// needs is what a real cluster must have for the fault, or "" if each has enough.
	needs Means
	// realOnly is set if the fault needs a [Cluster], so that it cannot run on virtual time.
	// realVariants are the variants of another fault that do.
	realOnly     bool
	realVariants []string
	// silences is set if the chosen nodes stop answering.
	silences bool
	// losesDisk is set if a node loses data that it had synced, and mayEnd if it may stop by itself.
	losesDisk, mayEnd bool
	// choose returns the nodes that a [Plan] hits. It is nil if inject finds them itself.
	choose func(*scene) []string
	// inject begins the fault. It passes every step that ends the fault to scene.undo, even if it fails.
	inject func(ctx context.Context, s *scene, nodes []string) error
}

// params has the parameters of a fault, with the function that checks the value of each.
type params map[string]func(string) error

// SlowDisk is the name of the fault that needs [Delaying].
const SlowDisk = "slow-disk"

// faults has all faults, in the order of the catalogue.
var faults = []fault{
	{
		name: "kill", does: "kill processes with SIGKILL and restart them later",
		variants: []string{primary, replica, leader, both, every},
		choose:   byVariant, inject: kill, silences: true,
	},
	{
		name: "pause", does: "suspend processes with SIGSTOP",
		variants: []string{primary, replica, leader, every},
		choose:   byVariant, inject: pause, silences: true,
	},
	{
		name: "restart", does: "restart one node at a time (rolling restart)",
		realOnly: true,
		choose:   allNodes, inject: restart,
	},
	{
		name: "clock", does: "skew the wall clock, then restore it",
		variants: []string{primary, leader, every},
		params:   params{"jump": anyDuration},
		needs:    SettingClocks,
		choose:   byVariant, inject: jump,
	},
	{
		name: "clock-at-start", does: "kill one or all nodes, restart one with clock skew, and verify TTLs",
		variants: []string{primary, leader, every},
		params:   params{"jump": anyDuration},
		needs:    SettingClocks, realOnly: true,
		choose: byVariant, inject: startWithWrongClock, silences: true,
	},
	{
		name: "partition", does: "drop packets between nodes",
		variants: []string{halves, oneWay, bridge, primaryFromReplicas, primaryFromLeader, isolated, closedPorts, oneLink, zone},
		needs:    Shaping, realVariants: []string{primaryFromReplicas, isolated},
		choose: partedNodes, inject: part,
	},
	{
		name: "netem", does: "delay, lose or reorder packets between nodes",
		variants: []string{delay, loss, reorder, oneNode},
		params:   params{delay: positiveDuration, loss: percentage, reorder: percentage},
		needs:    Shaping, realVariants: []string{loss, reorder},
		choose: shapedNodes, inject: shape,
	},
	{
		name: "membership", does: "add a node under load while another one is drained or leaves",
		variants: []string{join, drain, leave},
		needs:    Joining, realOnly: true,
		inject: changeMembers,
	},
	{
		name: "powercut", does: "simulate power loss: kill processes and discard unsynced data",
		variants: []string{every, primary},
		needs:    OwnDisks,
		choose:   byVariant, inject: cutPower, silences: true,
	},
	{
		name: "diskfull", does: "fill the disk of the busiest primary up to the reserve, or completely",
		variants: []string{reserve, full},
		needs:    OwnDisks,
		choose:   busiestNode, inject: fill, mayEnd: true,
	},
	{
		name: "fsync-error", does: "make every write and fsync on a disk fail",
		variants: []string{primary, replica},
		needs:    OwnDisks,
		choose:   byVariant, inject: breakDisk, silences: true, mayEnd: true,
	},
	{
		name: SlowDisk, does: "delay every write and fsync on one or all disks",
		variants: []string{primary, leader, every},
		params:   params{delay: positiveDuration},
		needs:    Delaying,
		choose:   byVariant, inject: slowDown,
	},
	{
		name: "failed-table", does: "make table creation fail during a compaction on the busiest primary",
		needs: Files, realOnly: true,
		choose: busiestNode, inject: failTable, silences: true, mayEnd: true,
	},
	{
		name: "wipe", does: "kill a node and restart it with an empty disk",
		variants: []string{primary, replica},
		needs:    Files,
		choose:   byVariant, inject: wipe, silences: true, losesDisk: true,
	},
	{
		name: "corrupt", does: "stop a node and flip bits in its WAL or in a Badger table",
		variants: []string{damagedLog, damagedTable},
		needs:    Files, realVariants: []string{damagedTable},
		choose: byVariant, inject: corrupt, silences: true, losesDisk: true, mayEnd: true,
	},
	{
		name: "forget", does: "kill one or all nodes, and corrupt or truncate the tail of one WAL",
		variants: []string{primary, replica, every},
		needs:    Files,
		choose:   byVariant, inject: forget, silences: true, losesDisk: true,
	},
	{
		name: "rollback", does: "kill one or all nodes, roll one disk back, and restart immediately",
		variants: []string{primary, replica, every},
		needs:    Files, realOnly: true,
		choose: byVariant, inject: rollBack, losesDisk: true,
	},
	{
		name: "clone", does: "start nodes from cloned data directories, which the cluster must reject",
		variants: []string{every, primary, leader},
		needs:    Files, realOnly: true,
		choose: byVariant, inject: clone,
	},
	{
		name: "lost-majority", does: "lose quorum permanently, recover the survivors, and add empty nodes",
		needs: Files, realOnly: true,
		inject: loseMajority, losesDisk: true,
	},
}

func faultOf(name string) (*fault, bool) {
	i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
	if i < 0 {
		return nil, false
	}
	return &faults[i], true
}

// means returns what a real cluster must have for a variant of the fault.
func (f *fault) means(variant string) Means {
	if variant == isolated { // containers can do that, but cannot shape single links
		return Isolating
	}
	return f.needs
}

// Names returns the names of all faults.
func Names() []string {
	names := make([]string, len(faults))
	for i, f := range faults {
		names[i] = f.name
	}
	return names
}

// LosesDisk reports whether the fault with this name makes a node lose data that it had synced.
func LosesDisk(name string) bool {
	f, ok := faultOf(name)
	return ok && f.losesDisk
}

// MayEnd reports whether a node may stop by itself after the fault with this name.
func MayEnd(name string) bool {
	f, ok := faultOf(name)
	return ok && f.mayEnd
}

// Catalogue returns a line for each fault: its name, its variants, and what it does.
func Catalogue() []string {
	lines := make([]string, len(faults))
	for i, f := range faults {
		name := f.name
		if len(f.variants) > 0 {
			name += ":" + strings.Join(f.variants, "|")
		}
		lines[i] = name + "\t" + f.does
	}
	return lines
}
