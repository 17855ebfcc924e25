package clusterview

import (
	"context"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPollingEndsWithTheView(t *testing.T) {
	for name, end := range map[string]func(*View){"closed": (*View).Close, "dropped": func(*View) {}} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int64
			refuse := func(context.Context, string, string) (net.Conn, error) {
				dials.Add(1)
				return nil, net.ErrClosed
			}
			isPolling := func() bool {
				dials.Store(0)
				<-time.After(idleInterval)
				synctest.Wait()
				return dials.Load() > 0
			}
			v, err := New(Config{Endpoints: []string{"node:1"}, Dial: refuse})
			if err != nil {
				t.Fatal(err)
			}
			v.Start()
			if !isPolling() {
				t.Fatal("a started view does not poll")
			}
			end(v)
			if name == "dropped" {
				runtime.GC()
			}
			if isPolling() {
				t.Errorf("a %s view still polls", name)
			}
		})
	}
}
