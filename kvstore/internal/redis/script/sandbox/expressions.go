package sandbox

import (
	"math"
	"unsafe"

	"github.com/yuin/gopher-lua/ast"
)

// expression is a compiled expression.
type expression struct {
	// value returns its first value.
	value func(*Frame) Value
	// pushAll pushes all values of a call or of "...". It is nil for an expression with one value.
	pushAll func(*Frame)
	origin  origin
	// isConstant is set if value needs no frame.
	isConstant bool
}

func constant(v Value) *expression {
	return &expression{value: func(*Frame) Value { return v }, isConstant: true}
}

// isLocal reports whether the expression is just a local variable of the running function.
func (e *expression) isLocal() bool { return e.origin.kind == "local" }

// number returns the value of a constant number.
func (e *expression) number() (float64, bool) {
	if !e.isConstant {
		return 0, false
	}
	n, ok := e.value(nil).(Number)
	return float64(n), ok
}

// operands evaluates two operands from left to right. But Lua 5.1 reads a local variable only when
// the operator needs it, so "n + f()" sees what f has assigned to n.
func (f *Frame) operands(left, right *expression) (a, b Value) {
	if left.isLocal() {
		b = right.value(f)
		return left.value(f), b
	}
	a = left.value(f)
	return a, right.value(f)
}

// pushList pushes one value of each expression, and all of the last.
func (f *Frame) pushList(list []*expression) {
	f.machine.Step(len(list))
	for i, e := range list {
		if e.pushAll != nil && i == len(list)-1 {
			e.pushAll(f)
		} else {
			f.machine.push(e.value(f))
		}
	}
}

func (c *compiler) list(nodes []ast.Expr) []*expression {
	list := make([]*expression, len(nodes))
	for i, node := range nodes {
		list[i] = c.expression(node)
	}
	return list
}

// expression compiles an expression whose value the program uses.
func (c *compiler) expression(node ast.Expr) *expression { return c.keep(c.folded(node)) }

// keep adds a constant to the function. Lua 5.1 keeps equal constants once, so the first of 0 and -0
// in a function stands for both.
func (c *compiler) keep(e *expression) *expression {
	n, ok := e.number()
	if !ok || n != 0 {
		return e
	}
	if c.function.zero == nil {
		c.function.zero = Number(n)
	}
	return constant(c.function.zero)
}

// folded compiles an expression. If it is a constant, the caller may still combine or drop it.
func (c *compiler) folded(node ast.Expr) *expression {
	c.enter(node)
	defer c.leave()
	switch e := node.(type) {
	case *ast.NilExpr:
		return constant(nil)
	case *ast.TrueExpr:
		return constant(Bool(true))
	case *ast.FalseExpr:
		return constant(Bool(false))
	case *ast.StringExpr:
		return constant(String(e.Value))
	case *ast.NumberExpr:
		n, ok := ParseNumber(e.Value)
		if !ok {
			c.fail(e, "malformed number near '%.40s'", e.Value)
		}
		return constant(Number(n))
	case *ast.Comma3Expr:
		return c.varargs(e)
	case *ast.IdentExpr:
		return c.name(e)
	case *ast.AttrGetExpr:
		return c.field(e)
	case *ast.FuncCallExpr:
		return c.callExpression(e)
	case *ast.FunctionExpr:
		return c.closure(e)
	case *ast.TableExpr:
		return c.constructor(e)
	case *ast.LogicalOpExpr:
		return c.logical(e, c.expression)
	case *ast.RelationalOpExpr:
		return c.comparison(e)
	case *ast.ArithmeticOpExpr:
		return c.arithmetic(e)
	case *ast.StringConcatOpExpr:
		return c.concatenation(e)
	case *ast.UnaryMinusOpExpr:
		return c.minus(e)
	case *ast.UnaryNotOpExpr:
		return c.not(e)
	case *ast.UnaryLenOpExpr:
		return c.length(e)
	}
	c.fail(node, "unknown expression %T", node)
	return nil
}

func (c *compiler) varargs(e *ast.Comma3Expr) *expression {
	if !c.function.variadic {
		c.fail(e, "cannot use '...' outside a vararg function near '...'")
	}
	c.function.usesVarargs = true
	compiled := &expression{value: func(f *Frame) Value {
		if f.varargs == 0 {
			return nil
		}
		return f.machine.stack[f.base-f.varargs]
	}}
	if !e.AdjustRet { // it is not in parentheses
		compiled.pushAll = func(f *Frame) {
			f.machine.Step(f.varargs / scannedPerStep)
			f.Push(f.machine.stack[f.base-f.varargs : f.base]...)
		}
	}
	return compiled
}

func (c *compiler) name(e *ast.IdentExpr) *expression {
	v := c.visible[e.Value]
	if v == nil {
		key := Value(String(e.Value))
		line := e.Line()
		return &expression{origin: origin{kind: "global", name: e.Value}, value: func(f *Frame) Value {
			f.step(line)
			return f.machine.get(f.machine.globals, key, origin{})
		}}
	}
	s := c.resolve(e, c.function, v)
	if s.isLocal {
		return &expression{origin: origin{kind: "local", name: e.Value}, value: func(f *Frame) Value { return f.local(s.index) }}
	}
	return &expression{origin: origin{kind: "upvalue", name: e.Value}, value: func(f *Frame) Value { return f.function.upvalues[s.index].value }}
}

func (c *compiler) field(e *ast.AttrGetExpr) *expression {
	object := c.expression(e.Object)
	key := c.expression(e.Key)
	line := e.Key.Line()
	from := origin{kind: "field", name: "?"}
	if name, ok := e.Key.(*ast.StringExpr); ok {
		from.name = name.Value
	}
	return &expression{origin: from, value: func(f *Frame) Value {
		t, k := f.operands(object, key)
		f.step(line)
		return f.machine.get(t, k, object.origin)
	}}
}

// callSite is a compiled call.
type callSite struct {
	// target is the function, or the object if method is set.
	target *expression
	method Value
	args   []*expression
	origin origin
	line   int
}

func (c *compiler) callSite(e *ast.FuncCallExpr) *callSite {
	site := &callSite{line: e.Line()}
	if e.Receiver != nil {
		site.target = c.expression(e.Receiver)
		site.method = String(e.Method)
		site.origin = origin{kind: "method", name: e.Method}
	} else {
		site.target = c.expression(e.Func)
		site.origin = site.target.origin
	}
	site.args = c.list(e.Args)
	return site
}

// push pushes the function and its arguments, and returns the index of the function.
func (s *callSite) push(f *Frame) int {
	m := f.machine
	at := len(m.stack)
	target := s.target.value(f)
	if s.method != nil {
		f.step(s.line)
		m.push(m.get(target, s.method, s.target.origin))
	}
	m.push(target)
	f.pushList(s.args)
	f.step(s.line)
	return at
}

func (c *compiler) callExpression(e *ast.FuncCallExpr) *expression {
	site := c.callSite(e)
	compiled := &expression{value: func(f *Frame) Value {
		at := site.push(f)
		f.machine.invoke(at, site.origin)
		return f.machine.take(at)
	}}
	if !e.AdjustRet { // it is not in parentheses
		compiled.pushAll = func(f *Frame) { f.machine.invoke(site.push(f), site.origin) }
	}
	return compiled
}

func (c *compiler) closure(e *ast.FunctionExpr) *expression {
	p := c.prototype(e)
	return &expression{value: func(f *Frame) Value {
		bytes := closureBytes + len(p.captures)*upvalueBytes
		f.machine.Charge(bytes)
		function := &Function{prototype: p, upvalues: make([]*cell, len(p.captures))}
		f.machine.attribute(unsafe.Pointer(function), bytes)
		for i, s := range p.captures {
			function.upvalues[i] = f.capture(s)
		}
		return function
	}}
}

// condition compiles an expression of which only the truth is used. Lua keeps no constant for its end.
func (c *compiler) condition(node ast.Expr) *expression {
	e, ok := node.(*ast.LogicalOpExpr)
	if !ok {
		return c.folded(node)
	}
	c.enter(node)
	defer c.leave()
	return c.logical(e, c.condition)
}

// logical compiles "and" and "or".
func (c *compiler) logical(e *ast.LogicalOpExpr, compileRight func(ast.Expr) *expression) *expression {
	// The left operand is the result if its truth is this one.
	decisive := e.Operator == "or"
	compileLeft := c.condition
	if decisive {
		compileLeft = c.folded
	}
	left := compileLeft(e.Lhs)
	if left.isConstant && isTrue(left.value(nil)) != decisive {
		right := c.folded(e.Rhs)
		right.pushAll = nil
		return right
	}
	left = c.keep(left)
	right := compileRight(e.Rhs)
	return &expression{value: func(f *Frame) Value {
		f.machine.Step(1)
		if v := left.value(f); isTrue(v) == decisive {
			return v
		}
		return right.value(f)
	}}
}

func (c *compiler) comparison(e *ast.RelationalOpExpr) *expression {
	left := c.expression(e.Lhs)
	right := c.expression(e.Rhs)
	compare := comparisons[e.Operator]
	line := e.Rhs.Line()
	return &expression{value: func(f *Frame) Value {
		a, b := f.operands(left, right)
		f.step(line)
		return Bool(compare(f.machine, a, b))
	}}
}

func (c *compiler) arithmetic(e *ast.ArithmeticOpExpr) *expression {
	op := operators[e.Operator]
	left := c.folded(e.Lhs)
	right := c.folded(e.Rhs)
	x, leftIsNumber := left.number()
	y, rightIsNumber := right.number()
	// Lua folds these constants, which decides the sign of a zero: see keep.
	if leftIsNumber && rightIsNumber && (e.Operator != "/" || y != 0) {
		if n := op.compute(x, y); !math.IsNaN(n) {
			return constant(Number(n))
		}
	}
	right = c.keep(right)
	left = c.keep(left)
	line := e.Rhs.Line()
	return &expression{value: func(f *Frame) Value {
		a, b := f.operands(left, right)
		f.step(line)
		return f.machine.arithmetic(op, a, b, left.origin, right.origin)
	}}
}

// concatenation compiles a whole chain of "..", so that its parts are copied once.
func (c *compiler) concatenation(e *ast.StringConcatOpExpr) *expression {
	nodes := []ast.Expr{e.Lhs}
	last := e.Rhs
	for {
		next, ok := last.(*ast.StringConcatOpExpr)
		if !ok {
			break
		}
		nodes = append(nodes, next.Lhs)
		last = next.Rhs
	}
	parts := c.list(append(nodes, last))
	origins := make([]origin, len(parts))
	for i, part := range parts {
		part.pushAll = nil
		origins[i] = part.origin
	}
	line := last.Line()
	return &expression{value: func(f *Frame) Value {
		f.pushList(parts)
		f.step(line)
		return f.machine.concat(origins)
	}}
}

func (c *compiler) minus(e *ast.UnaryMinusOpExpr) *expression {
	operand := c.folded(e.Expr)
	if n, ok := operand.number(); ok {
		return constant(Number(-n))
	}
	line := e.Line()
	return &expression{value: func(f *Frame) Value {
		v := operand.value(f)
		f.step(line)
		return f.machine.arithmetic(negation, v, v, operand.origin, operand.origin)
	}}
}

func (c *compiler) not(e *ast.UnaryNotOpExpr) *expression {
	operand := c.condition(e.Expr)
	if operand.isConstant {
		return constant(Bool(!isTrue(operand.value(nil))))
	}
	return &expression{value: func(f *Frame) Value {
		f.machine.Step(1)
		return Bool(!isTrue(operand.value(f)))
	}}
}

func (c *compiler) length(e *ast.UnaryLenOpExpr) *expression {
	operand := c.expression(e.Expr)
	line := e.Line()
	return &expression{value: func(f *Frame) Value {
		v := operand.value(f)
		f.step(line)
		return f.machine.length(v, operand.origin)
	}}
}
