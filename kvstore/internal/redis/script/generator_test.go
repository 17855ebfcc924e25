package script

import (
	_ "embed"
	"math/rand/v2"
	"regexp"
	"strings"
)

//go:embed testdata/prelude.lua
var prelude string

// part is a part of the grammar. Its forms are chosen less often the deeper they nest, and its leaves otherwise.
type part struct{ leaves, forms []string }

var placeholder = regexp.MustCompile(`<[a-z][a-z ]*>`)

// generator writes a random program. Its fields describe the current place in that program.
type generator struct {
	random           *rand.Rand
	depth            int
	inLoop, variadic bool
	// inFunction is false in the main part of the program, which a return would end too early.
	inFunction bool
}

// randomProgram returns a valid program that ends, without the prelude.
func randomProgram(seed uint64) string {
	g := generator{random: rand.New(rand.NewPCG(seed, 0)), variadic: true}
	const variables = "log(n1, n2, n3, n4, s1, s2, v1, v2, v3, l1, l2, t1, t2, o1, o2)\n"
	// The main part has its own variables, since those of the prelude are upvalues there.
	return "caught(pcall(function(...)\n" +
		"local n1, n2, n3, s1, v1, v2, t1, f1 = n1, n2, n3, s1, v1, v2, t1, f1;\n" +
		g.fill(strings.Repeat("<statement>;\n", 8)) + variables +
		"for i = 1, math.min(#kept, 5) do log(kept[i](i)) end\n" + variables +
		"end, 5, nil, 'last'))\n" + variables + "return trace"
}

func (g generator) fill(form string) string {
	return placeholder.ReplaceAllStringFunc(form, func(name string) string { return g.write(name[1 : len(name)-1]) })
}

// write writes a part. Those that depend on their place are here, and the others in the grammar.
func (g generator) write(name string) string {
	switch name {
	case "body", "variadic body", "risky body":
		g.inFunction = true
		g.inLoop = false
		g.variadic = name != "body"
		if name == "risky body" {
			return g.write("risky")
		}
		return g.write("guarded")
	case "round":
		g.inLoop = true
		return g.fill("tick(); <block>")
	case "varargs":
		if g.variadic {
			return "..."
		}
		return g.fill("log(<v>, <n>)")
	case "exit":
		if g.inFunction && (!g.inLoop || g.random.IntN(4) == 0) {
			return g.write("return")
		}
		if g.inLoop {
			return "break"
		}
		return ""
	}
	p, ok := grammar[name]
	if !ok {
		panic("the grammar has no " + name)
	}
	const maxDepth = 6
	choices := p.leaves
	if len(p.forms) > 0 && g.random.IntN(maxDepth) >= g.depth {
		choices = p.forms
	}
	if len(p.forms) > 0 {
		g.depth++
	}
	return g.fill(choices[g.random.IntN(len(choices))])
}
