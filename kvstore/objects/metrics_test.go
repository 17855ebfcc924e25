package objects

import (
	"io"
	goruntime "runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestOnlyPanicsCountAsPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).startReplaceable()
		b.expectMetric(`kvstore_object_panics_total{method="do",type="account"} 0`) // or an alert would miss the first
		expectError(t, b.run("ann", func(*bank, *Call, *account) error { return errFunds }), ErrRefused, "")
		expectError(t, b.run("ann", func(*bank, *Call, *account) error { panic("a bug") }), ErrRefused, "a bug")
		expectError(t, b.run("ann", func(*bank, *Call, *account) error { goruntime.Goexit(); return nil }), ErrInvalid, "goroutine")
		b.expectMetric(`kvstore_object_panics_total{method="do",type="account"} 2`)
		b.expectMetric(`kvstore_object_calls_total{method="do",outcome="refused",type="account"} 1`)
	})
}

func (b *bank) expectMetric(line string) {
	b.t.Helper()
	resp, err := b.HTTPClient().Get("http://" + kvtest.HTTPAddr("node-1") + "/metrics")
	must(b.t, err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	must(b.t, err)
	if !strings.Contains(string(metrics), line+"\n") {
		b.t.Errorf("the metrics lack %s", line)
	}
}
