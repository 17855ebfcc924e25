package sandbox

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// target is a compiled place on the left side of an assignment.
type target struct {
	// variable is set for a local variable or an upvalue.
	variable *source
	// table and key are set for a field or a global variable.
	table, key targetOperand
	line       int
}

type targetOperand struct {
	*expression
	// late is set for a local variable that is read only when the field is stored, as in [Frame.operands].
	late bool
}

// assignment evaluates the tables and keys, then the values, and then assigns from right to left.
func (c *compiler) assignment(left, right []ast.Expr) statement {
	if len(left) > maxLocals {
		c.fail(left[0], "an assignment has more than %d variables", maxLocals)
	}
	targets := make([]target, len(left))
	for i, node := range left {
		targets[i] = c.target(node, left[i+1:])
	}
	values := c.list(right)
	return func(f *Frame) flow {
		m := f.machine
		start := len(m.stack)
		for i := range targets {
			targets[i].pushOperands(f)
		}
		firstValue := len(m.stack)
		f.pushList(values)
		m.setTop(firstValue + len(targets))
		for i := len(targets) - 1; i >= 0; i-- {
			targets[i].store(f, m.stack[start+2*i], m.stack[start+2*i+1], m.stack[firstValue+i])
		}
		m.setTop(start)
		return proceed
	}
}

// target compiles a place. The places to its right are assigned before it.
func (c *compiler) target(node ast.Expr, toTheRight []ast.Expr) target {
	c.enter(node)
	defer c.leave()
	if field, ok := node.(*ast.AttrGetExpr); ok {
		return target{table: c.targetOperand(field.Object, toTheRight), key: c.targetOperand(field.Key, toTheRight), line: field.Key.Line()}
	}
	name, _ := node.(*ast.IdentExpr) // the grammar has no third kind
	if v := c.visible[name.Value]; v != nil {
		return target{variable: new(c.resolve(name, c.function, v))}
	}
	globals := &expression{value: func(f *Frame) Value { return f.machine.globals }}
	return target{table: targetOperand{expression: globals}, key: targetOperand{expression: constant(String(name.Value))}, line: name.Line()}
}

func (c *compiler) targetOperand(node ast.Expr, toTheRight []ast.Expr) targetOperand {
	e := c.expression(node)
	overwritten := slices.ContainsFunc(toTheRight, func(other ast.Expr) bool {
		name, ok := other.(*ast.IdentExpr)
		return ok && name.Value == e.origin.name
	})
	return targetOperand{e, e.isLocal() && !overwritten}
}

// pushOperands pushes the table and the key, or nil for both.
func (t *target) pushOperands(f *Frame) {
	if t.variable != nil {
		f.Push(nil, nil)
		return
	}
	f.machine.push(t.table.value(f))
	f.machine.push(t.key.value(f))
}

func (t *target) store(f *Frame, table, key, value Value) {
	switch {
	case t.variable == nil:
		if t.table.late {
			table = t.table.value(f)
		}
		if t.key.late {
			key = t.key.value(f)
		}
		f.step(t.line)
		f.machine.assign(table, key, value, t.table.origin)
	case t.variable.isLocal:
		f.setLocal(t.variable.index, value)
	default:
		f.function.upvalues[t.variable.index].value = value
	}
}
