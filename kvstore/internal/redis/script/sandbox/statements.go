package sandbox

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// statement is a compiled statement or block.
type statement func(*Frame) flow

// flow says what follows a statement.
type flow int

const (
	proceed flow = iota
	leaveLoop
	// leaveFunction has the results on the stack, from [Frame.results] on.
	leaveFunction
	// tailCall has a function and its arguments there instead.
	tailCall
)

// afterLoop returns what follows a loop whose body has ended it.
func (next flow) afterLoop() flow {
	if next == leaveLoop {
		return proceed
	}
	return next
}

// block compiles statements, and ends the scope of their variables.
func (c *compiler) block(nodes []ast.Stmt) statement {
	defer c.forget(len(c.function.locals))
	return c.sequence(nodes)
}

func (c *compiler) sequence(nodes []ast.Stmt) statement {
	statements := make([]statement, len(nodes))
	for i, node := range nodes {
		statements[i] = c.statement(node)
	}
	return func(f *Frame) flow {
		f.machine.Step(1)
		for _, s := range statements {
			f.machine.Step(1)
			if next := s(f); next != proceed {
				return next
			}
		}
		return proceed
	}
}

func (c *compiler) statement(node ast.Stmt) statement {
	c.enter(node)
	defer c.leave()
	switch s := node.(type) {
	case *ast.LocalAssignStmt:
		return c.declaration(s)
	case *ast.AssignStmt:
		return c.assignment(s.Lhs, s.Rhs)
	case *ast.FuncDefStmt:
		return c.definition(s)
	case *ast.FuncCallStmt:
		return c.callStatement(s)
	case *ast.DoBlockStmt:
		return c.block(s.Stmts)
	case *ast.IfStmt:
		return c.branches(s)
	case *ast.WhileStmt:
		return c.whileLoop(s)
	case *ast.RepeatStmt:
		return c.repeatLoop(s)
	case *ast.NumberForStmt:
		return c.numericLoop(s)
	case *ast.GenericForStmt:
		return c.genericLoop(s)
	case *ast.ReturnStmt:
		return c.returning(s)
	case *ast.BreakStmt:
		if c.function.loops == 0 {
			c.fail(s, "no loop to break")
		}
		return func(*Frame) flow { return leaveLoop }
	}
	c.fail(node, "Lua 5.1 has no goto")
	return nil
}

func (c *compiler) callStatement(s *ast.FuncCallStmt) statement {
	call, _ := s.Expr.(*ast.FuncCallExpr) // the grammar has no other kind
	c.enter(call)
	defer c.leave()
	site := c.callSite(call)
	site.origin.isStatement = true
	return func(f *Frame) flow {
		at := site.push(f)
		f.machine.invoke(at, site.origin)
		f.machine.setTop(at)
		return proceed
	}
}

func (c *compiler) declaration(s *ast.LocalAssignStmt) statement {
	// The parser marks "local function f" only by a last line. That function sees its own name.
	if s.LastLine() != 0 {
		slot := c.declare(s, s.Names...)
		function := c.expression(s.Exprs[0])
		return func(f *Frame) flow {
			f.declare(slot, nil)
			f.setLocal(slot, function.value(f))
			return proceed
		}
	}
	values := c.list(s.Exprs)
	first := c.declare(s, s.Names...)
	count := len(s.Names)
	return func(f *Frame) flow {
		at := len(f.machine.stack)
		f.pushList(values)
		f.declareAll(first, count, at)
		return proceed
	}
}

// definition compiles "function a.b()" and "function a:b()" as assignments.
func (c *compiler) definition(s *ast.FuncDefStmt) statement {
	target := s.Name.Func
	if target == nil {
		key := &ast.StringExpr{Value: s.Name.Method}
		key.SetLine(s.Line())
		target = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: key}
		s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
	}
	return c.assignment([]ast.Expr{target}, []ast.Expr{s.Func})
}

// branches compiles an if statement with all its elseif.
func (c *compiler) branches(s *ast.IfStmt) statement {
	type branch struct {
		condition *expression
		body      statement
	}
	var branches []branch
	rest := []ast.Stmt{s}
	for len(rest) == 1 {
		next, ok := rest[0].(*ast.IfStmt)
		if !ok {
			break
		}
		branches = append(branches, branch{c.condition(next.Condition), c.block(next.Then)})
		rest = next.Else
	}
	otherwise := c.block(rest)
	return func(f *Frame) flow {
		for _, b := range branches {
			f.machine.Step(1)
			if isTrue(b.condition.value(f)) {
				return b.body(f)
			}
		}
		return otherwise(f)
	}
}

// loopBody compiles the statements of a loop. Their variables stay in scope.
func (c *compiler) loopBody(nodes []ast.Stmt) statement {
	c.function.loops++
	body := c.sequence(nodes)
	c.function.loops--
	return body
}

func (c *compiler) whileLoop(s *ast.WhileStmt) statement {
	defer c.forget(len(c.function.locals))
	condition := c.condition(s.Condition)
	body := c.loopBody(s.Stmts)
	return func(f *Frame) flow {
		for isTrue(condition.value(f)) {
			if next := body(f); next != proceed {
				return next.afterLoop()
			}
		}
		return proceed
	}
}

func (c *compiler) repeatLoop(s *ast.RepeatStmt) statement {
	defer c.forget(len(c.function.locals))
	body := c.loopBody(s.Stmts)
	condition := c.condition(s.Condition)
	return func(f *Frame) flow {
		for {
			if next := body(f); next != proceed {
				return next.afterLoop()
			}
			if isTrue(condition.value(f)) {
				return proceed
			}
		}
	}
}

func (c *compiler) numericLoop(s *ast.NumberForStmt) statement {
	defer c.forget(len(c.function.locals))
	bounds := [3]*expression{c.expression(s.Init), c.expression(s.Limit), constant(Number(1))}
	if s.Step != nil {
		bounds[2] = c.expression(s.Step)
	}
	slot := c.declare(s, s.Name)
	body := c.loopBody(s.Stmts)
	line := s.Line()
	return func(f *Frame) flow {
		first := bounds[0].value(f)
		last := bounds[1].value(f)
		step := bounds[2].value(f)
		f.step(line)
		n := f.loopBound(first, "initial value")
		limit := f.loopBound(last, "limit")
		increment := f.loopBound(step, "step")
		n = (n - increment) + increment // Lua 5.1 starts one step early, which can round
		for ; (increment > 0 && n <= limit) || (increment <= 0 && n >= limit); n += increment {
			f.declare(slot, Number(n))
			if next := body(f); next != proceed {
				return next.afterLoop()
			}
		}
		return proceed
	}
}

func (f *Frame) loopBound(v Value, what string) float64 {
	n, ok := ToNumber(v)
	if !ok {
		f.machine.fail("'for' %s must be a number", what)
	}
	return n
}

func (c *compiler) genericLoop(s *ast.GenericForStmt) statement {
	defer c.forget(len(c.function.locals))
	values := c.list(s.Exprs)
	first := c.declare(s, s.Names...)
	count := len(s.Names)
	body := c.loopBody(s.Stmts)
	line := s.Line()
	return func(f *Frame) flow {
		m := f.machine
		at := len(m.stack)
		f.pushList(values)
		m.setTop(at + 3)
		iterator := m.stack[at]
		state := m.stack[at+1]
		control := m.stack[at+2]
		m.setTop(at)
		for {
			f.step(line)
			f.Push(iterator, state, control)
			m.invoke(at, origin{name: "(for generator)"})
			f.declareAll(first, count, at)
			control = f.local(first)
			if control == nil {
				return proceed
			}
			if next := body(f); next != proceed {
				return next.afterLoop()
			}
		}
	}
}

func (c *compiler) returning(s *ast.ReturnStmt) statement {
	if len(s.Exprs) == 1 {
		if call, ok := s.Exprs[0].(*ast.FuncCallExpr); ok && !call.AdjustRet {
			return c.callSite(call).tailCall
		}
	}
	values := c.list(s.Exprs)
	return func(f *Frame) flow {
		f.results = len(f.machine.stack)
		f.pushList(values)
		return leaveFunction
	}
}

// tailCall is "return f()". A native function gets a frame of its own, so that its errors have this line.
func (s *callSite) tailCall(f *Frame) flow {
	f.results = s.push(f)
	if f.machine.callee(f.results, s.origin).native == nil {
		return tailCall
	}
	f.machine.invoke(f.results, s.origin)
	return leaveFunction
}
