package sandbox

// To call a function, the caller pushes it and its arguments. The call replaces them with its results.

const (
	maxCalls = 1000
	maxStack = 1 << 16
)

// Frame is a call in progress.
type Frame struct {
	machine  *Machine
	function *Function
	// base is the index in the stack of the first local variable, or of a native function's first argument.
	base int
	// varargs is the number of values of "...". They are just below base.
	varargs int
	// results is the index at which a return statement has begun to push.
	results int
	// line is that of the last operation.
	line int
	// calledAs is how the caller has named the function.
	calledAs origin
	// tailCalls counts the functions that have used this frame before.
	tailCalls int
	// stackBytes estimates the stack of the goroutine, up to the end of this call.
	stackBytes int
}

// step counts an operation, and records its line for errors.
func (f *Frame) step(line int) {
	f.line = line
	f.machine.Step(1)
}

func (m *Machine) push(v Value) {
	if len(m.stack) >= maxStack {
		m.fail("stack overflow")
	}
	m.stack = append(m.stack, v)
}

// setTop drops values, or pushes nil, until the stack has this length.
func (m *Machine) setTop(top int) {
	for len(m.stack) < top {
		m.push(nil)
	}
	m.stack = m.stack[:top]
}

// take returns the value at an index, or nil, and drops all values from there on.
func (m *Machine) take(at int) Value {
	m.setTop(at + 1)
	v := m.stack[at]
	m.stack = m.stack[:at]
	return v
}

// moveDown moves the values from an index on to a lower index, where the stack then ends with them.
func (m *Machine) moveDown(from, to int) {
	n := copy(m.stack[to:], m.stack[from:])
	m.stack = m.stack[:to+n]
	m.Step(n / scannedPerStep)
}

// call returns the first result of a function.
func (m *Machine) call(function Value, args ...Value) Value {
	at := len(m.stack)
	m.push(function)
	for _, arg := range args {
		m.push(arg)
	}
	m.invoke(at, origin{})
	return m.take(at)
}

// callee returns the function at an index. Another value there becomes the first argument of its
// metamethod.
func (m *Machine) callee(at int, from origin) *Function {
	if function, ok := m.stack[at].(*Function); ok {
		return function
	}
	function, ok := m.metamethod(m.stack[at], String("__call")).(*Function)
	if !ok {
		m.failType("call", m.stack[at], from)
	}
	m.push(nil)
	copy(m.stack[at+1:], m.stack[at:])
	m.stack[at] = function
	return function
}

// invoke calls the function at an index with the values above it.
func (m *Machine) invoke(at int, from origin) {
	f := m.enter(m.callee(at, from), from)
	if f.function.native != nil {
		f.base = at + 1
		count := f.function.native(f)
		f.results = len(m.stack) - count
	} else {
		for f.run(at) == tailCall {
			m.moveDown(f.results, at)
			f.function = m.callee(at, origin{})
			f.tailCalls++
		}
	}
	m.moveDown(f.results, at)
	m.depth--
}

// enter returns the frame for a new call.
func (m *Machine) enter(function *Function, from origin) *Frame {
	m.Step(1)
	if m.depth == maxCalls {
		m.fail("stack overflow")
	}
	if m.depth == len(m.frames) {
		m.frames = append(m.frames, &Frame{machine: m})
	}
	f := m.frames[m.depth]
	f.function = function
	f.calledAs = from
	f.tailCalls = 0
	f.reserveStack(m.depth, 0)
	m.depth++
	return f
}

// reserveStack charges the goroutine's stack for the frame at a depth, whose syntax has these levels.
func (f *Frame) reserveStack(depth, levels int) {
	f.stackBytes = callBytes + levels*levelBytes
	if depth > 0 {
		f.stackBytes += f.machine.frames[depth-1].stackBytes
	}
	f.machine.chargeStack(f.stackBytes)
}

// run runs the frame's function in Lua, which is at an index of the stack.
func (f *Frame) run(at int) flow {
	m := f.machine
	p := f.function.prototype
	f.reserveStack(m.depth-1, p.levels)
	f.line = p.line
	f.base = at + 1
	if p.variadic {
		f.keepVarargs(p)
	} else {
		m.setTop(f.base + p.parameters)
	}
	m.setTop(f.base + p.slots)
	m.Step(p.slots / scannedPerStep)
	next := p.body(f)
	if next == proceed {
		f.results = len(m.stack)
	}
	return next
}

// keepVarargs leaves the extra arguments where they are, and copies the others above them.
func (f *Frame) keepVarargs(p *prototype) {
	m := f.machine
	first := f.base
	m.setTop(max(len(m.stack), first+p.parameters))
	f.base = len(m.stack)
	f.varargs = f.base - first - p.parameters
	for i := range p.parameters {
		m.push(m.stack[first+i])
	}
	if p.needsArg {
		arg := m.Table(f.varargs, 1)
		for i, v := range m.stack[f.base-f.varargs : f.base] {
			m.SetItem(arg, i+1, v)
		}
		m.Set(arg, String("n"), Number(f.varargs))
		m.push(arg)
	}
}
