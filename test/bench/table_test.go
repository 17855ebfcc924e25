//go:build bench

package bench

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// results collects the measurements of all benchmarks.
var results timing.Table

// record adds a run of a measurement that has no baseline.
func record(t *testing.T, name string, value float64, unit string) {
	t.Helper()
	t.Logf("%s: %s", name, timing.Format(value, unit))
	results.Add(name, value, unit)
}

// compare adds a run of a measurement and of its baseline.
func compare(t *testing.T, name string, value float64, unit, baseline string, baselineValue float64) {
	t.Helper()
	t.Logf("%s: %s; %s: %s", name, timing.Format(value, unit), baseline, timing.Format(baselineValue, unit))
	results.Compare(name, value, unit, baseline, baselineValue)
}

// seconds returns how long step takes.
func seconds(step func()) float64 {
	began := time.Now()
	step()
	return time.Since(began).Seconds()
}

func millis(d time.Duration) float64 { return d.Seconds() * 1000 }
