package sandbox

// This file has the operators of Lua with their metamethods: section 2.8 of its manual.

// maxChain limits how many tables __index or __newindex lead through.
const maxChain = 100

func (m *Machine) metatable(v Value) *Table {
	switch v := v.(type) {
	case *Table:
		return v.metatable
	case String:
		return m.ofStrings
	default:
		return nil
	}
}

func (m *Machine) metamethod(v, event Value) Value {
	if metatable := m.metatable(v); metatable != nil {
		return metatable.Get(event)
	}
	return nil
}

// eitherMetamethod returns the metamethod of the first operand that has one.
func (m *Machine) eitherMetamethod(a, b, event Value) Value {
	if method := m.metamethod(a, event); method != nil {
		return method
	}
	return m.metamethod(b, event)
}

// sharedMetamethod returns a metamethod if both operands have the same one.
func (m *Machine) sharedMetamethod(a, b, event Value) Value {
	if method := m.metamethod(a, event); method == m.metamethod(b, event) {
		return method
	}
	return nil
}

// get returns object[key].
func (m *Machine) get(object, key Value, from origin) Value {
	for range maxChain {
		t, isTable := object.(*Table)
		if isTable {
			if v := t.Get(key); v != nil || t.metatable == nil {
				return v
			}
		}
		handler := m.metamethod(object, String("__index"))
		if handler == nil {
			if !isTable {
				m.failType("index", object, from)
			}
			return nil
		}
		if _, ok := handler.(*Function); ok {
			return m.call(handler, object, key)
		}
		m.Step(1)
		object = handler
		from = origin{}
	}
	m.fail("loop in gettable")
	return nil
}

// assign does object[key] = value.
func (m *Machine) assign(object, key, value Value, from origin) {
	for range maxChain {
		t, isTable := object.(*Table)
		if !isTable {
			m.failType("index", object, from)
		}
		m.checkWritable(t)
		handler := m.metamethod(t, String("__newindex"))
		if handler == nil || t.Get(key) != nil {
			m.Set(t, key, value)
			return
		}
		m.checkKey(key)
		if _, ok := handler.(*Function); ok {
			m.call(handler, t, key, value)
			return
		}
		m.Step(1)
		object = handler
		from = origin{}
	}
	m.fail("loop in settable")
}

func (m *Machine) checkWritable(t *Table) {
	if t.frozen {
		m.fail("Attempt to modify a readonly table")
	}
}

// operator is an arithmetic operator.
type operator struct {
	event   Value
	compute func(a, b float64) float64
}

var (
	operators = map[string]*operator{
		"+": {String("__add"), func(a, b float64) float64 { return a + b }},
		"-": {String("__sub"), func(a, b float64) float64 { return a - b }},
		"*": {String("__mul"), func(a, b float64) float64 { return a * b }},
		"/": {String("__div"), func(a, b float64) float64 { return a / b }},
		"%": {String("__mod"), Mod},
		"^": {String("__pow"), Pow},
	}
	// negation gets its operand twice.
	negation = &operator{String("__unm"), func(a, _ float64) float64 { return -a }}
)

func (m *Machine) arithmetic(op *operator, a, b Value, fromA, fromB origin) Value {
	x, aIsNumber := ToNumber(a)
	y, bIsNumber := ToNumber(b)
	if aIsNumber && bIsNumber {
		return Number(op.compute(x, y))
	}
	method := m.eitherMetamethod(a, b, op.event)
	if method == nil && aIsNumber {
		m.failType("perform arithmetic on", b, fromB)
	}
	if method == nil {
		m.failType("perform arithmetic on", a, fromA)
	}
	return m.call(method, a, b)
}

// length is the operator #. Lua 5.1 does not call __len for tables.
func (m *Machine) length(v Value, from origin) Value {
	switch v := v.(type) {
	case String:
		return Number(len(v))
	case *Table:
		return Number(v.length())
	}
	m.failType("get length of", v, from)
	return nil
}

var comparisons = map[string]func(m *Machine, a, b Value) bool{
	"==": (*Machine).equal,
	"~=": func(m *Machine, a, b Value) bool { return !m.equal(a, b) },
	"<":  (*Machine).less,
	"<=": (*Machine).lessOrEqual,
	">":  func(m *Machine, a, b Value) bool { return m.less(b, a) },
	">=": func(m *Machine, a, b Value) bool { return m.lessOrEqual(b, a) },
}

func (m *Machine) equal(a, b Value) bool {
	if a == b {
		return true
	}
	if _, ok := a.(*Table); !ok {
		return false
	}
	method := m.sharedMetamethod(a, b, String("__eq"))
	return method != nil && isTrue(m.call(method, a, b))
}

// both returns two values if they have the type T.
func both[T Number | String](a, b Value) (x, y T, ok bool) {
	x, aFits := a.(T)
	y, bFits := b.(T)
	return x, y, aFits && bFits
}

func (m *Machine) less(a, b Value) bool {
	if x, y, ok := both[Number](a, b); ok {
		return x < y
	}
	if x, y, ok := both[String](a, b); ok {
		return x < y
	}
	method := m.sharedMetamethod(a, b, String("__lt"))
	if method == nil {
		m.failOrder(a, b)
	}
	return isTrue(m.call(method, a, b))
}

func (m *Machine) lessOrEqual(a, b Value) bool {
	if x, y, ok := both[Number](a, b); ok {
		return x <= y
	}
	if x, y, ok := both[String](a, b); ok {
		return x <= y
	}
	if method := m.sharedMetamethod(a, b, String("__le")); method != nil {
		return isTrue(m.call(method, a, b))
	}
	method := m.sharedMetamethod(a, b, String("__lt"))
	if method == nil {
		m.failOrder(a, b)
	}
	return !isTrue(m.call(method, b, a))
}

func (m *Machine) failOrder(a, b Value) {
	if TypeOf(a) == TypeOf(b) {
		m.fail("attempt to compare two %s values", TypeOf(a))
	}
	m.fail("attempt to compare %s with %s", TypeOf(a), TypeOf(b))
}

// concat takes the operands of a chain of ".." from the stack, and joins them from right to left.
func (m *Machine) concat(from []origin) Value {
	base := len(m.stack) - len(from)
	for len(m.stack) > base+1 {
		last := len(m.stack) - 1
		first := last + 1
		for first > base && isText(m.stack[first-1]) {
			first--
		}
		var joined Value
		if first < last {
			joined = m.join(m.stack[first:])
		} else {
			first = last - 1
			joined = m.concatObjects(m.stack[first], m.stack[last], from[first-base], from[last-base])
		}
		m.setTop(first)
		m.push(joined)
	}
	return m.take(base)
}

func (m *Machine) concatObjects(a, b Value, fromA, fromB origin) Value {
	method := m.eitherMetamethod(a, b, String("__concat"))
	if method == nil && isText(a) {
		m.failType("concatenate", b, fromB)
	}
	if method == nil {
		m.failType("concatenate", a, fromA)
	}
	return m.call(method, a, b)
}
