package manual

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

// metric is a row of the metrics reference.
type metric struct {
	name, kind, help string
	labels           []string
}

var (
	// descriptor parses a [prometheus.Desc], which has no exported fields.
	descriptor = regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{(.*)\}\}`)
	// enumeratedLabels have a fixed set of values, all of which a node exports from its start.
	enumeratedLabels = strings.Fields("answered cause condition direction kind outcome phase problem reason result role state suffrage")
)

// storeMetrics returns the metrics of a running node with objects, sorted by name.
func storeMetrics(t *testing.T) (metrics []metric) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		kvtest.New(t, kvtest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1},
			Open:    objects.NewApp().Open,
			Options: func(control *clusterkit.Options, _ *kvstore.Options) { control.Registerer = registry },
		})
		metrics = metricsIn(t, registry)
	})
	return metrics
}

// metricsIn returns all registered metrics, including those that have no series yet.
func metricsIn(t *testing.T, registry *prometheus.Registry) (metrics []metric) {
	gathered, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	families := map[string]*dto.MetricFamily{}
	for _, family := range gathered {
		families[family.GetName()] = family
	}

	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	for desc := range descs {
		fields := descriptor.FindStringSubmatch(desc.String())
		if fields == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		family := families[fields[1]]
		m := metric{name: fields[1], kind: kindOf(fields[1])}
		if family != nil && !strings.EqualFold(family.GetType().String(), m.kind) {
			t.Errorf("%s is a %s, but has the name of a %s", m.name, family.GetType(), m.kind)
		}
		m.help, _ = strconv.Unquote(fields[2])
		for label := range strings.FieldsSeq(strings.ReplaceAll(fields[3], ",", " ")) {
			m.labels = append(m.labels, describeLabel(family, label))
		}
		metrics = append(metrics, m)
	}
	slices.SortFunc(metrics, func(a, b metric) int { return strings.Compare(a.name, b.name) })
	return metrics
}

// kindOf derives the type of a metric from its name, because a descriptor has no type.
func kindOf(name string) string {
	switch {
	case strings.HasSuffix(name, "_total"):
		return "counter"
	case strings.HasSuffix(name, "_duration_seconds"):
		return "histogram"
	default:
		return "gauge"
	}
}

// describeLabel returns the name of a label, with its values if they are enumerated.
func describeLabel(family *dto.MetricFamily, label string) string {
	var values []string
	for _, series := range family.GetMetric() {
		for _, pair := range series.GetLabel() {
			if pair.GetName() == label {
				values = append(values, pair.GetValue())
			}
		}
	}
	if len(values) == 0 || !slices.Contains(enumeratedLabels, label) {
		return "`" + label + "`"
	}
	slices.Sort(values)
	return fmt.Sprintf("`%s`: %s", label, strings.Join(slices.Compact(values), ", "))
}
