package resp

import (
	"bufio"
	"net"
	"reflect"
	"testing"
	"testing/synctest"
)

func TestPlainCommandsCreateNoOptionalState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New(Options{Store: newStore(), Map: testMap})
		defer server.loops.Wait()
		local, remote := net.Pipe()
		defer local.Close()
		server.admit(remote, Port{})
		user := &talker{t, local, bufio.NewReader(local)}
		user.want("SET k v", "+OK")
		user.want("GET k", `"v"`)
		synctest.Wait()

		c := server.allClients()[0]
		if !reflect.DeepEqual(&c.features, &features{client: c}) {
			t.Errorf("the connection uses features: %+v", &c.features)
		}
		if c.memory.reservation.Pooled() > 0 {
			t.Error("the connection has state for large requests")
		}
	})
}
