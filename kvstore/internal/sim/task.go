package sim

import (
	"iter"
	"time"
)

// task is a coroutine that stands for a goroutine. It runs only within events,
// so a schedule with tasks can be replayed.
type task struct {
	c *cluster
	// node is where the task runs, or nil for a client. The task ends with the process.
	node    *node
	process uint64

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	// woken is set while an event is due that resumes the task. alarm is the time of its last timer.
	woken bool
	alarm time.Duration
}

// stopped is the panic value that unwinds a task at the end of a run.
type stopped struct{}

// spawn starts a task on the present process of a node, or outside the nodes if n is nil.
func (c *cluster) spawn(n *node, run func(*task)) {
	t := &task{c: c, node: n}
	if n != nil {
		t.process = n.process
	}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (stopped{}) {
				panic(r)
			}
		}()
		t.yield = yield
		run(t)
	})
	c.tasks = append(c.tasks, t)
	t.wake()
}

func (t *task) resumeAt(at time.Duration) {
	t.c.queue.push(event{at: at, node: t.node, process: t.process, do: func() {
		t.woken = false
		t.next()
	}})
}

// wake ends the present sleep of the task, or the next one.
func (t *task) wake() {
	if !t.woken {
		t.woken = true
		t.resumeAt(t.c.now)
	}
}

// sleep waits until the task is woken, at most until the deadline, and may end earlier. It returns
// false at once if the time is up.
func (t *task) sleep(deadline time.Duration) bool {
	if t.c.now >= deadline {
		return false
	}
	if deadline != forever && deadline != t.alarm {
		t.alarm = deadline
		t.resumeAt(deadline)
	}
	if !t.yield(struct{}{}) {
		panic(stopped{})
	}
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

func (t *task) delay(d time.Duration) { t.await(t.c.now+d, func() bool { return false }) }

// preempt sometimes delays the task, as a scheduler or a slow disk does.
func (t *task) preempt() {
	if c := t.c; !c.healing && c.chance(c.trouble.preempt) {
		t.delay(c.someTime())
	}
}
