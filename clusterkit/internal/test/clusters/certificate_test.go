package clusters_test

import (
	"crypto/tls"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/certtest"
)

const expiryMetric = "clusterkit_certificate_expiry_timestamp_seconds"

func withToken(o *clusterkit.Options) {
	o.Token = "the token of this cluster"
	o.Insecure = true // clustertest asks the nodes without a certificate
}

func TestCertificateOfAnApplicationIsReportedWithoutAnyClient(t *testing.T) {
	var log lockedBuffer
	var cert atomic.Pointer[tls.Certificate]
	config := clustertest.Config{Nodes: 1, Options: func(o *clusterkit.Options) {
		cert.Store(certtest.New(t, "kv.test", -30*time.Second, 30*time.Second, nil))
		withToken(o)
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		o.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert.Load(), nil }
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		ck := c.Node("node-1")
		metrics := ck.Options().Gatherer
		if got := metricValue(t, metrics, expiryMetric, ""); got != float64(cert.Load().Leaf.NotAfter.Unix()) || len(ck.Warnings()) > 0 {
			t.Errorf("a new certificate has the expiry %v and the warnings %q", got, ck.Warnings())
		}
		for _, stage := range []struct{ problem, text string }{{"expiring", "expires at"}, {"invalid", "expired at"}} {
			c.Eventually(stage.problem, func() bool { return strings.Contains(log.String(), stage.text) })
			warnings := ck.Warnings()
			if len(warnings) != 1 || !strings.Contains(warnings[0], stage.text) || metricValue(t, metrics, "clusterkit_certificate_problem", stage.problem) != 1 {
				t.Errorf("%s: the metric is not set, or the warnings are wrong: %q", stage.problem, warnings)
			}
		}
		cert.Store(certtest.New(t, "kv.test", 0, time.Hour, nil))
		c.Eventually("the end of the warning", func() bool { return len(ck.Warnings()) == 0 })
	})
}

func TestAuthorityOfTheClusterNeverExpires(t *testing.T) {
	config := clustertest.Config{Nodes: 1, Options: withToken}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		ck := c.Node("node-1")
		if got := metricValue(t, ck.Options().Gatherer, expiryMetric, ""); !math.IsInf(got, 1) || len(ck.Warnings()) > 0 {
			t.Errorf("the expiry is %v, with the warnings %q", got, ck.Warnings())
		}
	})
}
