package schedule

import "iter"

// Coroutines are those of one run. They are used again, because a new one costs more than a request.
type Coroutines struct{ all, idle []*Coroutine }

// Coroutine runs one function after another.
type Coroutine struct {
	work  func()
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
}

// stopped is the panic value that unwinds a coroutine at the end of a run.
type stopped struct{}

// Assign returns a coroutine that calls work when it is resumed. It is invalid once work has returned.
func (p *Coroutines) Assign(work func()) *Coroutine {
	if len(p.idle) == 0 {
		p.add()
	}
	last := len(p.idle) - 1
	c := p.idle[last]
	p.idle = p.idle[:last]
	c.work = work
	return c
}

func (p *Coroutines) add() {
	c := new(Coroutine)
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (stopped{}) {
				panic(r)
			}
		}()
		c.yield = yield
		for {
			c.work()
			p.idle = append(p.idle, c)
			c.Suspend()
		}
	})
	p.all = append(p.all, c)
	p.idle = append(p.idle, c)
}

// Stop ends all coroutines. Their deferred calls run, and must not suspend.
func (p *Coroutines) Stop() {
	for _, c := range p.all {
		c.stop()
	}
}

// Resume runs the coroutine until it suspends or its work returns. A panic reaches the caller.
func (c *Coroutine) Resume() { c.next() }

// Suspend returns control to the caller of Resume. Only the coroutine itself may call it.
func (c *Coroutine) Suspend() {
	if !c.yield(struct{}{}) {
		panic(stopped{})
	}
}
