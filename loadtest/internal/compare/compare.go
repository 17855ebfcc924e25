// Package compare measures the speed of the store through different clients,
// with and without TLS, and beside Valkey and etcd.
//
// A [row] of the result compares two loads. The loads take turns for several
// rounds, so that a machine whose speed varies affects all of them alike.
//
// The generator shares the processors with the servers. So it has its own small
// Redis client, instead of those of package target.
package compare

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Options configure a comparison.
type Options struct {
	// Binary is the path of kvnode.
	Binary string
	// Earlier, if not "", is the path of another kvnode. Each load on the store is then compared with the
	// same load on that program, and with nothing else.
	Earlier string
	// Valkey is the path of valkey-server. If it is "", the rows with Valkey are not run.
	Valkey string
	// Etcd is the path of etcd. If it is "", the rows with etcd are not run.
	Etcd string
	// Redis is the path of redis-server. If it is "", the rows with job queues are not run.
	Redis string
	// Env is added to the environment of every kvnode, as NAME=value.
	Env []string
	// Dir receives the data and logs of the servers.
	Dir string
	// Groups selects the rows, by names from [Groups].
	Groups []string
	// Rounds is the number of turns of each load.
	Rounds int
	// WarmUp is the time for which a load runs before it is measured.
	WarmUp time.Duration
	// Duration is the measured time of a turn.
	Duration time.Duration
	// Callers is the number of callers of each load that does not have its own.
	Callers int
	// ValueBytes is the size of a value, at least [MinValueBytes].
	ValueBytes int
	// Elements is the size of the large collections of the group sizes.
	Elements int
	// Jobs is the number of jobs that pass through the queue of the group turnover. SpaceWait is
	// the time that the nodes then get to free its space.
	Jobs      int
	SpaceWait time.Duration
	// Profiles, if not "", is an existing directory for CPU profiles of each load on kvnodes.
	Profiles string
	// Plot, if not "", adds the measurements for [Result.SVG]. The caller writes that to this file.
	Plot string
	// Progress receives the addresses of the nodes, and a line for each turn.
	Progress io.Writer

	// place, if not nil, puts each kvnode into a network namespace.
	place func(id string) (localcluster.Place, error)
}

// comparison is the state of one [Run].
type comparison struct {
	Options
	// dir is the part of Dir that belongs to this run.
	dir     string
	keys    *keySpace
	servers map[system]*servers
	result  *Result
	// onMeasuring, if not nil, is called when the warm-up of a turn ends.
	onMeasuring func()
}

// Run starts new clusters, fills them with keys, and measures the selected rows.
// Operations that fail during a turn are part of the result, and cause no error.
func Run(ctx context.Context, o Options, keys int) (*Result, error) {
	dir, err := os.MkdirTemp(o.Dir, fmt.Sprintf("%d-keys-", keys))
	if err != nil {
		return nil, err
	}
	c := &comparison{Options: o, dir: dir, keys: newKeySpace(keys, o.ValueBytes), servers: map[system]*servers{}, result: newResult(o, keys)}
	err = c.run(ctx)
	for _, s := range c.servers {
		s.close()
	}
	if err != nil {
		return nil, err
	}
	return c.result, os.RemoveAll(dir)
}

func (c *comparison) run(ctx context.Context) error {
	c.result.findLibraries(ctx)
	loads := c.loads()
	allLoads := slices.Clone(loads)
	for _, cv := range c.result.curves {
		allLoads = append(allLoads, cv.load)
	}
	for _, sys := range c.systems(allLoads) {
		if err := c.prepare(ctx, sys, allLoads, filepath.Join(c.dir, string(sys))); err != nil {
			return fmt.Errorf("%s: %w", sys, err)
		}
	}

	// The store defers a part of its work for writes. A turn of reads between them would be charged for
	// that, and would let the next writes begin without a backlog.
	writes := slices.DeleteFunc(slices.Clone(loads), load.onlyReads)
	reads := slices.DeleteFunc(slices.Clone(loads), func(l load) bool { return !l.onlyReads() })
	if len(writes) > 0 {
		if err := c.rounds(ctx, writes); err != nil {
			return err
		}
	}
	if len(reads) > 0 || len(loads) == 0 {
		if err := c.storeBacklogs(ctx); err != nil {
			return err
		}
		if err := c.rounds(ctx, reads); err != nil {
			return err
		}
	}
	if err := c.measureCurves(ctx); err != nil {
		return err
	}
	if c.result.shows(turnoverGroup) {
		if err := c.awaitSpace(ctx); err != nil {
			return err
		}
	}
	if c.result.shows(sizesGroup) {
		if err := c.measureSizes(ctx); err != nil {
			return err
		}
	}
	if c.Profiles == "" {
		return nil
	}
	return c.profileAll(ctx, loads)
}

// rounds lets some loads take their turns. It records the memory of the servers after each round.
func (c *comparison) rounds(ctx context.Context, loads []load) error {
	if len(loads) == 0 {
		return c.recordMemory()
	}
	turns := 0
	for round, l := range timing.Alternate(c.Rounds, loads...) {
		t, err := c.turn(ctx, l, c.Duration)
		if err != nil {
			return fmt.Errorf("%s: %w", l, err)
		}
		c.result.turns[l] = append(c.result.turns[l], t)
		fmt.Fprintf(c.Progress, "round %d of %d  %-40s %s\n", round+1, c.Rounds, l, describe(t))
		turns++
		if turns%len(loads) != 0 {
			continue
		}
		if err := c.recordMemory(); err != nil {
			return err
		}
	}
	return nil
}

// storeBacklogs calls [servers.storeBacklog] for each cluster of kvnodes.
func (c *comparison) storeBacklogs(ctx context.Context) error {
	for sys, s := range c.servers {
		if err := s.storeBacklog(ctx); err != nil {
			return fmt.Errorf("%s: %w", sys, err)
		}
	}
	return nil
}

// loads returns each load of the selected rows once. Loads with the same command and
// access are adjacent, so that the two sides of a row run close in time.
func (c *comparison) loads() []load {
	var loads []load
	for _, r := range c.result.rows {
		for _, l := range r.loads() {
			if c.result.missing(r) == "" && !slices.Contains(loads, l) {
				loads = append(loads, l)
			}
		}
	}
	slices.SortStableFunc(loads, func(a, b load) int {
		return cmp.Or(cmp.Compare(b.command, a.command), cmp.Compare(a.access, b.access))
	})
	return loads
}

// systems returns the systems that have to run.
func (c *comparison) systems(loads []load) []system {
	var systems []system
	for _, l := range loads {
		systems = append(systems, l.system)
	}
	if c.result.shows(idleGroup) {
		systems = append(systems, kvstore)
	}
	if c.result.shows(sizesGroup) {
		systems = append(systems, queueStore)
	}
	if c.result.shows(memoryGroup) {
		systems = append(systems, kvstore)
		if c.Valkey != "" {
			systems = append(systems, valkey)
		}
	}
	slices.Sort(systems)
	return slices.Compact(systems)
}

// prepare starts the servers of a system and writes the keys of its loads.
func (c *comparison) prepare(ctx context.Context, sys system, loads []load, dir string) error {
	s, err := start(ctx, sys, c.Options, dir)
	if err != nil {
		return err
	}
	s.valueBytes = c.ValueBytes
	c.servers[sys] = s
	for _, n := range s.nodes {
		fmt.Fprintf(c.Progress, "%s %s: pid %d, http %s, redis %s, profiles at http://%s/debug/pprof/\n", sys, n.ID, n.PID(), n.HTTPAddr, n.RESPAddr, n.PprofAddr)
	}
	if sys.isValkey() {
		c.result.valkeyVersion = s.version
	}
	if sys == oneRedis {
		c.result.redisVersion = s.version
	}
	if sys == kvstore && c.result.shows(idleGroup) {
		if c.result.idleCores, err = c.idleCores(ctx, s); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(loads, func(l load) bool { return l.system == sys && l.command.transfers() }) {
		s.accounts = newAccounts(c.keys.count())
		if err := s.accounts.open(ctx, s); err != nil {
			return fmt.Errorf("open the accounts: %w", err)
		}
		fmt.Fprintf(c.Progress, "%s: opened %d accounts\n", sys, len(s.accounts))
	}
	if slices.ContainsFunc(loads, func(l load) bool { return l.system == sys && l.command.busy() }) {
		r, err := s.primaries(ctx)
		if err != nil {
			return err
		}
		if s.busyKeys, err = newBusyKeys(r, s.redisAddr); err != nil {
			return err
		}
	}
	if sys == queueStore && c.result.shows(turnoverGroup) {
		return c.passJobs(ctx, s)
	}
	onlyAccounts := sys == etcd && !slices.Contains(loads, load{etcd, overGRPC, set})
	if onlyAccounts || sys == queueStore || sys == oneRedis {
		return nil
	}
	began := time.Now()
	if err := fill(ctx, s, c.keys); err != nil {
		return fmt.Errorf("write the keys: %w", err)
	}
	fmt.Fprintf(c.Progress, "%s: wrote %d keys in %.1f s\n", sys, c.keys.count(), time.Since(began).Seconds())
	return nil
}

// recordMemory records the memory that each system has now.
func (c *comparison) recordMemory() error {
	for sys, s := range c.servers {
		m, err := timing.MemoryOf(s.pids...)
		if err != nil {
			return fmt.Errorf("%s: %w", sys, err)
		}
		c.result.memory[sys] = append(c.result.memory[sys], m)
	}
	return nil
}
