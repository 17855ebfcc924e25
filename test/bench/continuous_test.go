//go:build bench

package bench

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// follow starts a continuous backup with the default settings, and waits for its first cut.
func (c *cluster) follow(dir string) (pid int, stop func()) {
	c.t.Helper()
	args := slices.Concat(c.kvctl[1:], []string{"backup", "--follow", dir, "--endpoints", strings.Join(c.Endpoints(), ",")})
	cmd := exec.CommandContext(c.ctx, c.kvctl[0], args...)
	var warnings strings.Builder
	cmd.Stderr = &warnings
	output, err := cmd.StdoutPipe()
	must(c.t, "pipe", err)
	must(c.t, "start", cmd.Start())
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.Contains(lines.Text(), "can be restored") {
			break
		}
	}
	return cmd.Process.Pid, func() {
		must(c.t, "interrupt", cmd.Process.Signal(os.Interrupt))
		if err := cmd.Wait(); err != nil || strings.Contains(warnings.String(), "gap") {
			c.t.Errorf("the backup has ended with %v: %s", err, warnings.String())
		}
	}
}

// oldestCutDuring returns the highest age of the last cut that the nodes export during a step.
func (c *cluster) oldestCutDuring(dir string, step func()) (oldest float64) {
	series := fmt.Sprintf("\nkvstore_backup_last_cut_age_seconds{destination=%q} ", dir)
	poll := timing.Load{Rate: 2, Clients: timing.Clients(1, func() error {
		for _, n := range c.Nodes() {
			var age float64
			_, rest, _ := strings.Cut(string(c.request(http.MethodGet, n, "/metrics")), series)
			if _, err := fmt.Sscan(rest, &age); err == nil {
				oldest = max(oldest, age)
			}
		}
		return nil
	})}
	measureDuring(c.t, poll, step)
	return oldest
}

// TestContinuousBackupCost has clients that only write, as fast as the nodes respond. The backup shares their cores.
func TestContinuousBackupCost(t *testing.T) {
	c := startCluster(t, localcluster.Options{Nodes: 3})
	writes := timing.Load{Clients: setters(t, c.client, 64, 100_000), Servers: pidsOf(c.Cluster)}
	measure := func() timing.Result { return measureFor(t, writes, 0, duration(10*time.Second)) }
	measure() // to warm up
	results := map[string][]timing.Result{}
	for _, state := range timing.Alternate(rounds(10), "without", "with") {
		stop := func() {}
		writes.Servers = pidsOf(c.Cluster)
		if state == "with" {
			var pid int
			pid, stop = c.follow(t.TempDir())
			writes.Servers = append(writes.Servers, pid)
		}
		results[state] = append(results[state], measure())
		stop()
	}
	for i, with := range results["with"] {
		without := results["without"][i]
		compare(t, "SETs with a continuous backup", with.Rate(), "1/s", "without", without.Rate())
		compare(t, "CPU time of nodes and kvctl for 100,000 SETs", with.Per100k(with.ServerCPU), "s", "without", without.Per100k(without.ServerCPU))
	}

	dir := t.TempDir()
	_, stop := c.follow(dir)
	defer stop()
	writes.Servers = nil
	record(t, "highest age of the last cut under that load", c.oldestCutDuring(dir, func() { measureFor(t, writes, 0, 40*time.Second) }), "s")
}

// TestContinuousBackupRestore writes a million keys ten times. Each round takes longer than a cut, so the
// backup stores all changes.
func TestContinuousBackupRestore(t *testing.T) {
	data, dir := newDataset(1_000_000, 100), t.TempDir()
	from := startCluster(t, localcluster.Options{Nodes: 3})
	_, stop := from.follow(dir)
	record(t, "highest age of the last cut under bulk writes", from.oldestCutDuring(dir, func() {
		for round := range 10 {
			data.Overwritten = round % 2 * data.Keys
			from.write(data, 0, data.Keys)
		}
	}), "s")
	stop()
	record(t, "size of the backup", allocatedMiB(dir), "MiB")
	record(t, "verification", seconds(func() { from.ctl("backup", "verify", dir) }), "s")
	const prefix = "bulk:00" // a 256th of the keys
	from.ctl("del", "--prefix", prefix)
	record(t, "restore of a prefix", seconds(func() { from.ctl("restore", dir, "--prefix", prefix) }), "s")
	from.checkData(data)
	must(t, "stop", from.StopAll(from.ctx))

	to := startCluster(t, localcluster.Options{Nodes: 3})
	record(t, "restore of all keys", seconds(func() { to.ctl("restore", dir) }), "s")
	to.checkData(data)
}
