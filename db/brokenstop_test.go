package db_test

import (
	"fmt"
	"testing"
	"time"
)

func TestALastReplicaMovesPastANodeWithBrokenStorage(t *testing.T) {
	for name, fault := range map[string]diskFault{"full": {full: true}, "hangs": {hangs: true}} {
		for _, replicas := range []int{1, 2} {
			t.Run(fmt.Sprint(name, replicas), func(t *testing.T) {
				inWorld(t, setup{volatile: true, partitions: 12, replicas: replicas}, func(w *world) {
					w.fill(60)
					w.disk("node-2").set(fault)
					if replicas > 1 {
						w.fill(60) // evicts node-2
					}
					w.stopInTime("node-1")
					w.setDisks(diskFault{})
					w.expectFilled(60)
				})
			})
		}
	}
}

func TestAStopDuringAWriteToBrokenStorageLosesNothing(t *testing.T) {
	faults := map[string]diskFault{"full": {full: true}, "hangs": {hangs: true}}
	for name, fault := range faults {
		for stopped, role := range []string{"primary", "replica"} {
			t.Run(name+" "+role, func(t *testing.T) {
				inWorld(t, setup{volatile: true, replicas: 2}, func(w *world) {
					w.fill(10)
					planned := w.Map().Partitions[0].Desired
					healthy, broken := planned[stopped], planned[1-stopped]
					w.disk(broken).set(fault)
					write := background(func() error { return w.put(broken, "key", "value") })
					<-time.After(100 * time.Millisecond)
					w.stopInTime(healthy)
					w.Restart(healthy)
					restarted := time.Now()
					w.awaitReadyz(healthy)
					if took := time.Since(restarted); took > 10*time.Second {
						w.t.Errorf("the copy has waited %s for the broken Store", took)
					}
					w.stopInTime(broken)
					w.expectFilled(10)
					if write() == nil {
						w.expect(healthy, "key", "value")
					}
				})
			})
		}
	}
}

func TestAStoppingNodeDoesNotRelyOnUnreadableStorage(t *testing.T) {
	for name, fault := range map[string]diskFault{"fails": {unreadable: true}, "hangs": {readHangs: true, hangs: true}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{volatile: true, partitions: 6, replicas: 2}, func(w *world) {
				w.fill(40)
				w.disk("node-2").set(fault)
				w.stopInTime("node-1")
				w.Restart("node-1")
				w.Kill("node-2")
				w.expectFilled(40)
			})
		})
	}
}

func TestANodeThatCannotStoreHandsItsLastReplicasOver(t *testing.T) {
	for name, fault := range map[string]diskFault{"full": {full: true}, "hangs": {hangs: true}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{volatile: true, replicas: 1}, func(w *world) {
				w.fill(3000)
				broken := w.WaitPrimary("key")
				w.disk(broken).set(fault)
				write := background(func() error { return w.put(broken, "key", "value") })
				<-time.After(100 * time.Millisecond)
				w.stopInTime(broken)
				if write() == nil {
					w.t.Error("the write was acknowledged")
				}
				w.expectFilled(100)
				w.expect(w.WaitPrimary("key"), keyOf(2999), keyOf(2999))
			})
		})
	}
}
