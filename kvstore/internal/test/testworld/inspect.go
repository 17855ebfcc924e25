package testworld

import (
	"bytes"
	"fmt"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/logqueue"
)

// Metric returns the value of a counter or a gauge without labels.
func (w *World) Metric(name string) float64 {
	families, err := w.ClusterKit.Options().Registerer.(prometheus.Gatherer).Gather()
	must(w.T, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].GetCounter().GetValue() + f.Metric[0].GetGauge().GetValue()
		}
	}
	w.T.Fatalf("there is no metric %s", name)
	return 0
}

// logBuffer is a log that a test may read while nodes write to it.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

// Logged returns the warnings and errors in the log.
func (w *World) Logged() string {
	logqueue.Of(w.ClusterKit.Logger()).Flush()
	w.warnings.mu.Lock()
	defer w.warnings.mu.Unlock()
	return w.warnings.text.String()
}

// ForbidPanics fails the test at its end if the node has recovered from a panic.
func (w *World) ForbidPanics() {
	w.T.Cleanup(func() {
		// A node that has stopped has no metrics any more.
		if logged := w.Logged(); strings.Contains(logged, "a request has panicked") || w.Failure() != nil {
			w.T.Errorf("a request has panicked, or the node has failed:\n%s", logged)
		}
	})
}

// OwnKey returns a key whose primary is this node.
func (w *World) OwnKey() string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if p, err := w.ClusterKit.GetPartition(key); err == nil && w.ClusterKit.IsPrimary(p) {
			return key
		}
	}
}
