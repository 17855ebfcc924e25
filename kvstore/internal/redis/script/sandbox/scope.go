package sandbox

import "github.com/yuin/gopher-lua/ast"

// A local variable has a slot in the frame of its function. When a closure captures it, its value
// moves into a cell, which the slot and the closure share. A declaration overwrites the slot, so each
// time that it runs, there is a new variable. Nothing has to happen at the end of a block.

// cell has the value of a captured variable. Programs never see one.
type cell struct{ value Value }

func (*cell) typeName() string { return "cell" }

// declare starts a new variable.
func (f *Frame) declare(slot int, v Value) { f.machine.stack[f.base+slot] = v }

// declareAll starts variables with the values from an index of the stack on, and drops those.
func (f *Frame) declareAll(firstSlot, count, at int) {
	m := f.machine
	m.setTop(at + count)
	copy(m.stack[f.base+firstSlot:], m.stack[at:])
	m.setTop(at)
	m.Step(count / scannedPerStep)
}

func (f *Frame) local(slot int) Value {
	v := f.machine.stack[f.base+slot]
	if captured, ok := v.(*cell); ok {
		return captured.value
	}
	return v
}

func (f *Frame) setLocal(slot int, v Value) {
	if captured, ok := f.machine.stack[f.base+slot].(*cell); ok {
		captured.value = v
	} else {
		f.declare(slot, v)
	}
}

// source says where a new closure finds a variable in the function around it.
type source struct {
	// index is a slot if isLocal is set, and otherwise that of an upvalue.
	index   int
	isLocal bool
}

func (f *Frame) capture(s source) *cell {
	if !s.isLocal {
		return f.function.upvalues[s.index]
	}
	captured, ok := f.machine.stack[f.base+s.index].(*cell)
	if !ok {
		captured = &cell{f.local(s.index)}
		f.declare(s.index, captured)
	}
	return captured
}

// variable is a local variable during compilation.
type variable struct {
	name  string
	owner *functionScope
	slot  int
	used  bool
	// shadowed is the variable that had this name before, or nil.
	shadowed *variable
}

// functionScope is a function during its compilation.
type functionScope struct {
	*prototype
	outer *functionScope
	// locals are the variables that are in scope, by slot.
	locals []*variable
	// upvalues has indexes of captures.
	upvalues map[*variable]int
	// firstLevel is the function's depth in the syntax tree, and loops the number around the current node.
	firstLevel, loops int
	usesVarargs       bool
	// zero is the first constant 0 or -0 in the function, or nil.
	zero Value
}

// declare brings variables into scope, and returns the slot of the first.
func (c *compiler) declare(node ast.PositionHolder, names ...string) int {
	scope := c.function
	first := len(scope.locals)
	if first+len(names) > maxLocals {
		c.fail(node, "function has more than %d local variables", maxLocals)
	}
	for _, name := range names {
		v := &variable{name: name, owner: scope, slot: len(scope.locals), shadowed: c.visible[name]}
		c.visible[name] = v
		scope.locals = append(scope.locals, v)
	}
	scope.slots = max(scope.slots, len(scope.locals))
	return first
}

// forget ends the scope of the variables from a slot on.
func (c *compiler) forget(first int) {
	scope := c.function
	for slot := len(scope.locals) - 1; slot >= first; slot-- {
		v := scope.locals[slot]
		c.visible[v.name] = v.shadowed
	}
	scope.locals = scope.locals[:first]
}

// resolve returns where a function finds a variable. The functions between it and the owner capture
// the variable too.
func (c *compiler) resolve(node ast.PositionHolder, scope *functionScope, v *variable) source {
	v.used = true
	if v.owner == scope {
		return source{index: v.slot, isLocal: true}
	}
	i, known := scope.upvalues[v]
	if !known {
		i = len(scope.captures)
		if i == maxUpvalues {
			c.fail(node, "function has more than %d upvalues", maxUpvalues)
		}
		scope.upvalues[v] = i
		scope.captures = append(scope.captures, c.resolve(node, scope.outer, v))
	}
	return source{index: i}
}
