package sandbox

import "github.com/yuin/gopher-lua/ast"

// itemsPerBatch is the number of items that Lua 5.1 evaluates before it stores them. So in
// {"a", [1] = "b"}, the item wins.
const itemsPerBatch = 50

// constructor is a compiled table constructor.
type constructor struct {
	fields []constructorField
	// items is the number of fields without a key, and keyed that of the others.
	items, keyed int
	// rest pushes the values of a call or of "..." in the last place. It may be nil.
	rest func(*Frame)
}

type constructorField struct {
	// key is nil for an item.
	key, value *expression
	line       int
}

func (c *compiler) constructor(e *ast.TableExpr) *expression {
	compiled := &constructor{}
	for i, node := range e.Fields {
		field := constructorField{line: node.Value.Line()}
		if node.Key != nil {
			field.key = c.expression(node.Key)
		}
		field.value = c.expression(node.Value)
		switch {
		case field.key != nil:
			compiled.keyed++
		case field.value.pushAll != nil && i == len(e.Fields)-1:
			compiled.rest = field.value.pushAll
			continue
		default:
			compiled.items++
		}
		compiled.fields = append(compiled.fields, field)
	}
	return &expression{value: compiled.build}
}

func (c *constructor) build(f *Frame) Value {
	m := f.machine
	t := m.Table(c.items, c.keyed)
	batch := len(m.stack)
	stored := 0
	for _, field := range c.fields {
		if field.key != nil {
			key, value := f.operands(field.key, field.value)
			f.step(field.line)
			m.Set(t, key, value)
			continue
		}
		m.push(field.value.value(f))
		if len(m.stack)-batch == itemsPerBatch {
			stored = m.storeItems(t, stored, batch)
		}
	}
	if c.rest != nil {
		c.rest(f)
	}
	m.storeItems(t, stored, batch)
	return t
}

// storeItems moves the values from an index of the stack on into a list, behind those that are stored
// already. It returns the new number of stored items.
func (m *Machine) storeItems(t *Table, stored, at int) int {
	items := m.stack[at:]
	m.Step(1 + len(items))
	if length := stored + len(items); length > len(t.list) {
		m.resize(t, length, cap(t.entries))
	}
	for i, v := range items {
		m.SetItem(t, stored+i+1, v)
	}
	m.setTop(at)
	return stored + len(items)
}
