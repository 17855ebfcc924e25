package sandbox

import (
	"errors"
	"fmt"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The compiler cannot be interrupted, so these limits bound its time and memory.
const (
	// MaxSource is the maximum size of a program in bytes.
	MaxSource    = 64 << 10
	maxNesting   = 1000
	maxFunctions = 500
	// These are for each function, and maxLocals also for the left side of an assignment.
	maxLocals   = 200
	maxUpvalues = 255
)

// The memory of a compiled program, for each function and for each node of its syntax tree.
const (
	functionBytes = 512
	nodeBytes     = 256
)

// Program is compiled source. Any number of machines may run it at once.
type Program struct {
	main *prototype
	// Size is about its memory in bytes.
	Size int
}

// prototype is a compiled function. A [Function] adds the variables that it has captured.
type prototype struct {
	body statement
	// chunk is the name of the program, and line that of the function's start.
	chunk string
	line  int
	// slots is the room for local variables, of which the parameters are the first.
	slots, parameters int
	variadic          bool
	// needsArg is set if the function reads its extra arguments from the table arg, as in Lua 5.0.
	needsArg bool
	// levels is how deep its statements and expressions nest.
	levels   int
	captures []source
}

// compiler compiles one program. It reports errors by a panic with a syntaxError.
type compiler struct {
	chunk string
	// function is the innermost one.
	function *functionScope
	// visible has the innermost local variable of each name.
	visible map[string]*variable
	// level is the depth in the syntax tree.
	level     int
	functions int
	size      int
}

type syntaxError struct{ error }

// Compile compiles a program. Its errors, also those of later runs, begin with name and a line.
func Compile(name, source string) (p *Program, err error) {
	if len(source) > MaxSource {
		return nil, fmt.Errorf("%s: %d bytes, at most %d are allowed: pass data as arguments", name, len(source), MaxSource)
	}
	chunk, err := parse.Parse(strings.NewReader(source), name)
	if e, ok := errors.AsType[*parse.Error](err); ok {
		if e.Pos.Line == parse.EOF {
			e.Pos.Line = 1 + strings.Count(source, "\n")
			e.Token = "<eof>"
		}
		return nil, fmt.Errorf("%s:%d: %s near '%.40s'", name, e.Pos.Line, e.Message, e.Token)
	} else if err != nil {
		return nil, err
	}
	defer func() {
		panicked := recover()
		if e, ok := panicked.(syntaxError); ok {
			err = e.error
		} else if panicked != nil {
			err = fmt.Errorf("%s: %v", name, panicked)
		}
	}()
	c := compiler{chunk: name, visible: map[string]*variable{}}
	main := c.prototype(&ast.FunctionExpr{ParList: &ast.ParList{HasVargs: true}, Stmts: chunk})
	return &Program{main, 2*len(source) + c.size}, nil
}

func (c *compiler) fail(node ast.PositionHolder, format string, args ...any) {
	panic(syntaxError{fmt.Errorf("%s:%d: %s", c.chunk, node.Line(), fmt.Sprintf(format, args...))})
}

// enter descends to a node of the syntax tree.
func (c *compiler) enter(node ast.PositionHolder) {
	c.size += nodeBytes
	c.level++
	if c.level > maxNesting {
		c.fail(node, "chunk has too many syntax levels")
	}
	c.function.levels = max(c.function.levels, c.level-c.function.firstLevel)
}

func (c *compiler) leave() { c.level-- }

func (c *compiler) prototype(e *ast.FunctionExpr) *prototype {
	if c.functions > maxFunctions { // the program itself is the first
		c.fail(e, "the script has more than %d functions", maxFunctions)
	}
	c.functions++
	p := &prototype{chunk: c.chunk, line: e.Line(), parameters: len(e.ParList.Names), variadic: e.ParList.HasVargs}
	scope := &functionScope{prototype: p, outer: c.function, firstLevel: c.level, upvalues: map[*variable]int{}}
	c.function = scope
	c.declare(e, e.ParList.Names...)
	hasArg := p.variadic && scope.outer != nil
	if hasArg {
		c.declare(e, "arg")
	}
	p.body = c.block(e.Stmts)
	p.needsArg = hasArg && scope.locals[p.parameters].used && !scope.usesVarargs
	c.forget(0)
	c.function = scope.outer
	c.size += functionBytes + len(p.captures)*upvalueBytes
	return p
}
