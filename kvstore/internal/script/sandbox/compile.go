package sandbox

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The compiler cannot be interrupted, so these limits bound its time and memory.
const (
	// MaxSource is the maximum size of a program in bytes.
	MaxSource    = 64 << 10
	maxNesting   = 1000
	maxFunctions = 500
)

// maxItems is the longest list in a constructor that gopher-lua compiles correctly.
const maxItems = 25_000

// The memory of a compiled program, for each function and for each instruction.
const (
	functionBytes    = 5 << 10
	instructionBytes = 48
)

// Program is compiled source. Any number of machines may run it at once.
type Program struct {
	proto *lua.FunctionProto
	// Size is about its memory in bytes.
	Size int
}

// Compile compiles a program. Its errors, also those of later runs, begin with name and a line.
func Compile(name, source string) (p *Program, err error) {
	if len(source) > MaxSource {
		return nil, fmt.Errorf("%s: %d bytes, at most %d are allowed: pass data as arguments", name, len(source), MaxSource)
	}
	defer func() { // the rewriter and the compiler report errors so
		if value := recover(); value != nil {
			p, err = nil, fmt.Errorf("%s:%v", name, value)
		}
	}()
	chunk, err := parse.Parse(strings.NewReader(source), name)
	if e, ok := errors.AsType[*parse.Error](err); ok {
		if e.Pos.Line == parse.EOF {
			e.Pos.Line, e.Token = 1+strings.Count(source, "\n"), "<eof>"
		}
		return nil, fmt.Errorf("%s:%d: %s near '%.40s'", name, e.Pos.Line, e.Message, e.Token)
	} else if err != nil {
		return nil, err
	}
	r := rewriter{scope: newScope(nil)}
	proto, err := lua.Compile(r.block(chunk), name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Program{proto, 2*len(source) + finish(proto)}, nil
}

// finish returns the memory of a function and those in it. It also turns off the table "arg" of
// Lua 5.0, which a call would allocate without a hook.
func finish(f *lua.FunctionProto) int {
	f.IsVarArg &^= lua.VarArgNeedsArg
	size := functionBytes + len(f.Code)*instructionBytes
	for _, inner := range f.FunctionPrototypes {
		size += finish(inner)
	}
	return size
}

// rewriter replaces the operations that allocate with calls of the hooks. It also avoids the forms
// that gopher-lua compiles wrongly.
//
//	a .. b .. c      (concat)(a, b, c)
//	t[k] = v         (set)(t, k, v)
//	t[k]             (get)(t, k)
//	{[k] = v, f()}   (table)({[(key)(k)] = v}, 1, 0, f())
//	function() end   (closure)(function() end)
type rewriter struct {
	depth, functions int
	scope            *scope
}

// at gives a new node the lines of another one.
func at[T ast.PositionHolder](from ast.PositionHolder, node T) T {
	node.SetLine(from.Line())
	node.SetLastLine(from.LastLine())
	return node
}

func hook(name string, from ast.PositionHolder, args ...ast.Expr) ast.Expr {
	return at(from, &ast.FuncCallExpr{Func: at(from, &ast.IdentExpr{Value: name}), Args: args, AdjustRet: true})
}

// isMany reports whether an expression may yield several values.
func isMany(e ast.Expr) bool {
	switch e.(type) {
	case *ast.FuncCallExpr, *ast.Comma3Expr:
		return true
	default:
		return false
	}
}

// single makes an expression yield one value, also at the end of a list.
func single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return e
}

func (r *rewriter) enter(node ast.PositionHolder) {
	if r.depth++; r.depth > maxNesting {
		panic(fmt.Sprintf("%d: chunk has too many syntax levels", node.Line()))
	}
}

func (r *rewriter) leave() { r.depth-- }

func (r *rewriter) block(statements []ast.Stmt) (rewritten []ast.Stmt) {
	for _, s := range statements {
		if name, f := localFunction(s); f != nil {
			r.scope.declare(name)
			r.expression(f)
			rewritten = append(rewritten, s, at(s, &ast.FuncCallStmt{Expr: hook(hookClosure, s, at(s, &ast.IdentExpr{Value: name}))}))
		} else {
			rewritten = append(rewritten, r.statement(s))
		}
	}
	return rewritten
}

func (r *rewriter) statement(s ast.Stmt) ast.Stmt {
	r.enter(s)
	defer r.leave()
	switch s := s.(type) {
	case *ast.AssignStmt:
		for _, target := range s.Lhs {
			r.target(target)
		}
		return assignment(s, s.Lhs, r.list(s.Rhs))
	case *ast.FuncDefStmt:
		target := s.Name.Func
		if target == nil {
			target = at(s, &ast.AttrGetExpr{Object: s.Name.Receiver, Key: at(s, &ast.StringExpr{Value: s.Name.Method})})
			s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
		}
		return assign(s, r.target(target), r.expression(s.Func))
	case *ast.LocalAssignStmt:
		r.list(s.Exprs)
		r.scope.declare(s.Names...)
	case *ast.FuncCallStmt:
		s.Expr = r.expression(s.Expr)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition, s.Stmts = r.expression(s.Condition), r.block(s.Stmts)
	case *ast.RepeatStmt:
		s.Stmts, s.Condition = r.block(s.Stmts), r.expression(s.Condition)
	case *ast.IfStmt:
		s.Condition, s.Then, s.Else = r.expression(s.Condition), r.block(s.Then), r.block(s.Else)
	case *ast.NumberForStmt:
		r.scope.declare(s.Name)
		s.Init, s.Limit, s.Step, s.Stmts = r.bound(s.Init), r.bound(s.Limit), r.bound(s.Step), r.block(s.Stmts)
	case *ast.GenericForStmt:
		return r.iteration(s)
	case *ast.ReturnStmt:
		r.list(s.Exprs)
	case *ast.BreakStmt:
	default:
		panic(fmt.Sprintf("%d: Lua 5.1 has no goto", s.Line()))
	}
	return s
}

// localFunction returns the parts of "local function f", or nil. The compiler lets that function see
// its own name only if no call is around it, so the hook must follow. The parser gives
// "local f = function" no last line.
func localFunction(s ast.Stmt) (string, *ast.FunctionExpr) {
	if s, ok := s.(*ast.LocalAssignStmt); ok && len(s.Names) == 1 && len(s.Exprs) == 1 && s.LastLine() != 0 {
		f, _ := s.Exprs[0].(*ast.FunctionExpr)
		return s.Names[0], f
	}
	return "", nil
}

// iteration evaluates the three values of a loop into variables. The compiler would adjust them to the
// number of the loop's names.
func (r *rewriter) iteration(s *ast.GenericForStmt) ast.Stmt {
	variables := at(s, &ast.LocalAssignStmt{Names: []string{"(iterator)", "(state)", "(control)"}, Exprs: r.list(s.Exprs)})
	r.scope.declare(s.Names...)
	s.Exprs, s.Stmts = nil, r.block(s.Stmts)
	for _, name := range variables.Names {
		s.Exprs = append(s.Exprs, at(s, &ast.IdentExpr{Value: name}))
	}
	return at(s, &ast.DoBlockStmt{Stmts: []ast.Stmt{variables, s}})
}

// target rewrites the parts of what is assigned to.
func (r *rewriter) target(e ast.Expr) ast.Expr {
	if field, ok := e.(*ast.AttrGetExpr); ok {
		field.Object, field.Key = r.expression(field.Object), r.expression(field.Key)
		return field
	}
	return r.expression(e)
}

// isPlain reports whether a key is a constant that cannot be [sparse].
func isPlain(key ast.Expr) bool {
	if e, ok := key.(*ast.NumberExpr); ok {
		n, _ := parseNumber(e.Value)
		return n <= denseKeys
	}
	_, ok := key.(*ast.StringExpr)
	return ok
}

// bound rewrites a bound of a loop, which may be a string in Lua 5.1.
func (r *rewriter) bound(e ast.Expr) ast.Expr {
	if e == nil {
		return nil
	}
	return hook(hookBound, e, single(r.expression(e)))
}

func assign(from ast.Stmt, target, value ast.Expr) ast.Stmt {
	if field, ok := target.(*ast.AttrGetExpr); ok {
		return at(from, &ast.FuncCallStmt{Expr: hook(hookSet, from, field.Object, field.Key, single(value))})
	}
	return at(from, &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{value}})
}

// needsVariable reports whether gopher-lua may compile the assignment of a value to an existing
// variable wrongly. "x = t.missing and y" would keep x, and a hook would overwrite other variables.
func needsVariable(value ast.Expr) bool {
	switch value := value.(type) {
	case *ast.LogicalOpExpr, *ast.Comma3Expr:
		return true
	case *ast.FuncCallExpr:
		return value.AdjustRet
	default:
		return false
	}
}

// assignment evaluates all tables, keys and values into variables before it assigns any.
func assignment(s ast.Stmt, targets, values []ast.Expr) ast.Stmt {
	if len(targets) == 1 && len(values) == 1 && !needsVariable(values[0]) {
		return assign(s, targets[0], values[0])
	}
	variables := at(s, &ast.LocalAssignStmt{})
	declare := func() ast.Expr {
		name := "(" + strconv.Itoa(len(variables.Names)) + ")"
		variables.Names = append(variables.Names, name)
		return at(s, &ast.IdentExpr{Value: name})
	}
	for _, target := range targets {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			variables.Exprs = append(variables.Exprs, field.Object, field.Key)
			field.Object, field.Key = declare(), declare()
		}
	}
	variables.Exprs = append(variables.Exprs, values...)
	block := []ast.Stmt{variables}
	for _, target := range targets {
		block = append(block, assign(s, target, declare()))
	}
	slices.Reverse(block[1:])
	return at(s, &ast.DoBlockStmt{Stmts: block})
}

func (r *rewriter) list(list []ast.Expr) []ast.Expr {
	for i, e := range list {
		list[i] = r.expression(e)
	}
	return list
}

func (r *rewriter) expression(e ast.Expr) ast.Expr {
	if e == nil {
		return nil
	}
	r.enter(e)
	defer r.leave()
	switch e := e.(type) {
	case *ast.StringConcatOpExpr:
		operands := []ast.Expr{e.Lhs, e.Rhs}
		for next, ok := e.Rhs.(*ast.StringConcatOpExpr); ok; next, ok = next.Rhs.(*ast.StringConcatOpExpr) {
			operands = append(operands[:len(operands)-1], next.Lhs, next.Rhs)
		}
		single(operands[len(operands)-1])
		return hook(hookConcat, e, r.list(operands)...)
	case *ast.TableExpr:
		return r.table(e)
	case *ast.FunctionExpr:
		if r.functions++; r.functions > maxFunctions {
			panic(fmt.Sprintf("%d: the script has more than %d functions", e.Line(), maxFunctions))
		}
		r.scope = newScope(r.scope)
		r.scope.declare(e.ParList.Names...)
		e.Stmts = r.block(e.Stmts)
		r.scope = r.scope.outer
		return hook(hookClosure, e, e)
	case *ast.NumberExpr: // gopher-lua would read 010 as octal
		if n, ok := parseNumber(e.Value); ok && !math.IsInf(n, 0) {
			e.Value = strconv.FormatFloat(n, 'e', -1, 64)
		}
	case *ast.IdentExpr:
		r.scope.use(e.Value, e.Line())
	case *ast.AttrGetExpr:
		if r.target(e); !isPlain(e.Key) {
			return hook(hookGet, e, e.Object, single(e.Key))
		}
	case *ast.FuncCallExpr:
		e.Func, e.Receiver, e.Args = r.expression(e.Func), r.expression(e.Receiver), r.list(e.Args)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
	case *ast.ArithmeticOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expression(e.Expr)
	}
	return e
}

// table rewrites a constructor. The source and the stack bound its size, except for computed keys.
func (r *rewriter) table(e *ast.TableExpr) ast.Expr {
	var keyed, items []*ast.Field
	var rest []ast.Expr
	for i, f := range e.Fields {
		many := isMany(f.Value)
		switch f.Value = r.expression(f.Value); {
		case f.Key != nil:
			if _, constant := single(f.Key).(*ast.StringExpr); !constant {
				f.Key = hook(hookKey, f.Key, r.expression(f.Key))
			}
			single(f.Value)
			keyed = append(keyed, f)
		case many && i == len(e.Fields)-1:
			rest, e.Fields = []ast.Expr{f.Value}, e.Fields[:i]
		default:
			single(f.Value)
			items = append(items, f)
		}
	}
	if len(items) > maxItems {
		panic(fmt.Sprintf("%d: a constructor has more than %d items: pass data as arguments", e.Line(), maxItems))
	}
	if len(items) >= lua.FieldsPerFlush { // a key after a full batch of items would overwrite the first
		e.Fields = slices.Concat(keyed, items)
	}
	if len(keyed) == 0 { // without this field, the first key would allocate room for 32
		e.Fields = slices.Insert(e.Fields, 0, &ast.Field{Key: at(e, &ast.StringExpr{}), Value: at(e, &ast.NilExpr{})})
	}
	count := func(fields []*ast.Field) ast.Expr { return at(e, &ast.NumberExpr{Value: strconv.Itoa(len(fields))}) }
	return hook(hookTable, e, append([]ast.Expr{e, count(keyed), count(items)}, rest...)...)
}
