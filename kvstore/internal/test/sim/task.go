package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/test/kit/schedule"
)

// task stands for a goroutine. It runs on a coroutine, and only within events, so a schedule with
// tasks can be replayed.
type task struct {
	w *world
	// c is nil in a run of one partition.
	c *cluster
	// node is where the task runs, or nil for a client. The task ends with the process.
	node    *node
	process uint64

	// group has the requests for which the task executes a local step, or is nil.
	group *txn.Group

	// run is the work of the task. It is nil when the task has ended.
	run       func(*task)
	coroutine *schedule.Coroutine
	// woken is set while an event is due that resumes the task. alarm is the time of its last timer.
	woken bool
	alarm time.Duration
}

// spawn starts a task on the present process of a node, or outside the nodes if n is nil.
func (c *cluster) spawn(n *node, run func(*task)) {
	t := &task{w: c.world, c: c, node: n, run: run}
	if n != nil {
		t.process = n.process
	}
	t.wake()
}

// spawn starts a task in a run of one partition. The task begins within the present event.
func (n *node) spawn(run func(*task)) {
	t := &task{w: n.w, node: n, process: n.process, run: run}
	t.resume()
}

// resume runs the task until it sleeps or ends.
func (t *task) resume() {
	t.woken = false
	if t.run == nil {
		return
	}
	if t.coroutine == nil {
		t.coroutine = t.w.coroutines.Assign(func() {
			t.run(t)
			t.run = nil
		})
	}
	t.coroutine.Resume()
}

func (t *task) resumeAt(at time.Duration) {
	t.w.queue.Push(at, event{node: t.node, process: t.process, do: t.resume})
}

// wake ends the present sleep of the task, or the next one.
func (t *task) wake() {
	if !t.woken {
		t.woken = true
		t.resumeAt(t.w.now)
	}
}

// sleep waits until the task is woken, at most until the deadline, and may end earlier. It returns
// false at once if the time is up.
func (t *task) sleep(deadline time.Duration) bool {
	if t.w.now >= deadline {
		return false
	}
	if deadline != forever && deadline != t.alarm {
		t.alarm = deadline
		t.resumeAt(deadline)
	}
	t.coroutine.Suspend()
	return true
}

// await reports whether a condition has come true before the deadline.
func (t *task) await(deadline time.Duration, done func() bool) bool {
	for !done() {
		if !t.sleep(deadline) {
			return false
		}
	}
	return true
}

func (t *task) delay(d time.Duration) { t.await(t.w.now+d, func() bool { return false }) }

// preempt sometimes delays the task, as a scheduler or a slow disk does.
func (t *task) preempt() {
	w := t.w
	if w.healing {
		return
	}
	if t.c != nil && w.chance(t.c.trouble.preempt) {
		t.delay(t.c.someTime())
	}
	if t.c == nil && w.chance(w.plan.preempt) {
		t.delay(w.between(0, pick(w, thinking, w.plan.lasting)))
	}
}
