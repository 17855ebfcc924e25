//go:build bench

package bench

import (
	"bufio"
	"fmt"
	"math"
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

// follow starts a continuous backup with the default settings, and waits until it has caught up.
func (c *cluster) follow(dir string) (stop func()) {
	c.t.Helper()
	args := slices.Concat(c.kvctl[1:], []string{"backup", "--follow", dir, "--endpoints", strings.Join(c.Endpoints(), ",")})
	cmd := exec.CommandContext(c.ctx, c.kvctl[0], args...)
	var warnings strings.Builder
	cmd.Stderr = &warnings
	output, err := cmd.StdoutPipe()
	must(c.t, "pipe", err)
	must(c.t, "start", cmd.Start())
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.Contains(lines.Text(), "can be restored") || strings.Contains(lines.Text(), "Continuing") {
			break
		}
	}
	c.await("a cut", func() bool { return c.cutAge(dir) < 2 })
	return func() {
		must(c.t, "interrupt", cmd.Process.Signal(os.Interrupt))
		if err := cmd.Wait(); err != nil || strings.Contains(warnings.String(), "gap") {
			c.t.Errorf("the backup has ended with %v: %s", err, warnings.String())
		}
	}
}

// cutAge returns the age of the last cut that the nodes export, or infinity.
func (c *cluster) cutAge(dir string) float64 {
	series := fmt.Sprintf("\nkvstore_backup_last_cut_age_seconds{destination=%q} ", dir)
	age := math.Inf(1)
	for _, n := range c.Nodes() {
		_, rest, _ := strings.Cut(string(c.request(http.MethodGet, n, "/metrics")), series)
		if _, err := fmt.Sscan(rest, &age); err == nil {
			break
		}
	}
	return age
}

// oldestCutDuring returns the highest age of the last cut during a step.
func (c *cluster) oldestCutDuring(dir string, step func()) (oldest float64) {
	poll := timing.Load{Rate: 2, Clients: timing.Clients(1, func() error {
		oldest = max(oldest, c.cutAge(dir))
		return nil
	})}
	measureDuring(c.t, poll, step)
	return oldest
}

// TestContinuousBackupCost has clients that only write, as fast as the nodes respond. The backup shares their
// cores and their disk. Each measurement is as long as the time between two cuts.
func TestContinuousBackupCost(t *testing.T) {
	c, dir := startCluster(t, localcluster.Options{Nodes: 3}), t.TempDir()
	writes := timing.Load{Clients: setters(t, c.client, 64, 100_000)}
	measureFor(t, writes, 0, 10*time.Second) // to warm up
	rates := map[string][]float64{}
	for _, state := range timing.Alternate(rounds(20), "without", "with") {
		stop := func() {}
		if state == "with" {
			stop = c.follow(dir)
		}
		rates[state] = append(rates[state], measureFor(t, writes, time.Second, duration(5*time.Second)).Rate())
		stop()
	}
	var ratios []float64
	for i, with := range rates["with"] {
		compare(t, "SETs with a continuous backup", with, "1/s", "without", rates["without"][i])
		ratios = append(ratios, with/rates["without"][i])
	}
	record(t, "median share of the throughput that remains", 100*timing.Median(ratios), "%")

	defer c.follow(dir)()
	record(t, "highest age of the last cut under that load", c.oldestCutDuring(dir, func() { measureFor(t, writes, 0, 30*time.Second) }), "s")
}

// TestContinuousBackupRestore writes a million keys ten times. Each round takes longer than a cut, so the
// backup stores all changes.
func TestContinuousBackupRestore(t *testing.T) {
	data, dir := newDataset(1_000_000, 100), t.TempDir()
	from := startCluster(t, localcluster.Options{Nodes: 3})
	stop := from.follow(dir)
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
