package sandbox

// tables returns the library table.
func (m *Machine) tables() Library {
	return Library{
		"concat": m.concatList, "insert": m.insert, "remove": m.remove, "sort": m.sort,
		"foreach": m.foreach, "foreachi": m.foreachItem,
		"getn": func(f *Frame) int { return f.Push(Number(f.table().length())) },
		"maxn": func(f *Frame) int {
			var highest Number
			m.Each(f.table(), func(key, _ Value) {
				if n, ok := key.(Number); ok && n > highest {
					highest = n
				}
			})
			return f.Push(highest)
		},
	}
}

// foreach calls a function with each key and value of a table, until it returns something other than nil.
func (m *Machine) foreach(f *Frame) int {
	t := f.table()
	visit := f.callback(2)
	for e := m.next(t, nil); e.key != nil; e = m.next(t, e.key) {
		m.Step(1)
		if result := m.call(visit, e.key, e.value); result != nil {
			return f.Push(result)
		}
	}
	return 0
}

// foreachItem is like [Machine.foreach] for the items of a list.
func (m *Machine) foreachItem(f *Frame) int {
	t := f.table()
	visit := f.callback(2)
	for i := range t.length() {
		m.Step(1)
		if result := m.call(visit, Number(i+1), t.Item(i+1)); result != nil {
			return f.Push(result)
		}
	}
	return 0
}

func (m *Machine) concatList(f *Frame) int {
	separator := ""
	if f.Get(2) != nil {
		separator = f.Text(2)
	}
	t := f.table()
	first := f.Optional(3, 1)
	last := f.Optional(4, t.length())
	b := m.Buffer()
	for i := first; i <= last; i++ {
		m.Step(1)
		text, ok := ToText(t.Item(i))
		if !ok {
			return f.Raise("invalid value (%s) at index %d in table for 'concat'", TypeOf(t.Item(i)), i)
		}
		b.Add(text)
		if i < last {
			b.Add(separator)
		}
	}
	return f.Push(b.Value())
}

func (m *Machine) insert(f *Frame) int {
	t := f.table()
	m.checkWritable(t)
	end := t.length() + 1
	position := end
	switch f.Count() {
	case 2:
	case 3:
		position = f.Integer(2)
	default:
		return f.Raise("wrong number of arguments to 'insert'")
	}
	for i := end; i > position; i-- {
		m.Step(1)
		m.SetItem(t, i, t.Item(i-1))
	}
	m.SetItem(t, position, f.Get(f.Count()))
	return 0
}

func (m *Machine) remove(f *Frame) int {
	t := f.table()
	m.checkWritable(t)
	last := t.length()
	position := f.Optional(2, last)
	if position < 1 || position > last {
		return 0
	}
	removed := t.Item(position)
	// A queue removes its first item again and again, so the part in the list moves at once.
	if listed := min(last, len(t.list)); position < listed {
		m.Step((listed - position) / scannedPerStep)
		copy(t.list[position-1:], t.list[position:listed])
		position = listed
	}
	for i := position; i < last; i++ {
		m.Step(1)
		m.SetItem(t, i, t.Item(i+1))
	}
	m.SetItem(t, last, nil)
	return f.Push(removed)
}

func (m *Machine) sort(f *Frame) int {
	s := sorter{machine: m, frame: f, list: f.table()}
	m.checkWritable(s.list)
	if f.Get(2) != nil {
		s.order = f.callback(2)
	}
	s.sort(1, s.list.length())
	return 0
}

// sorter is a quicksort with the median of three as its pivot. It compares the same pairs as Lua 5.1,
// so that equal items end in the same order as in Redis.
type sorter struct {
	machine *Machine
	frame   *Frame
	list    *Table
	// order is nil for the operator <.
	order *Function
}

func (s *sorter) less(a, b Value) bool {
	s.machine.Step(1)
	if s.order == nil {
		return s.machine.less(a, b)
	}
	return isTrue(s.machine.call(s.order, a, b))
}

func (s *sorter) swap(i, j int) {
	a := s.list.Item(i)
	b := s.list.Item(j)
	s.machine.SetItem(s.list, i, b)
	s.machine.SetItem(s.list, j, a)
}

// arrange swaps two items if the second is less, and reports whether it did.
func (s *sorter) arrange(i, j int) bool {
	reversed := s.less(s.list.Item(j), s.list.Item(i))
	if reversed {
		s.swap(i, j)
	}
	return reversed
}

// sort sorts the items from first to last. It recurses only into the smaller part.
func (s *sorter) sort(first, last int) {
	for first < last {
		s.arrange(first, last)
		if last-first == 1 {
			return
		}
		middle := (first + last) / 2
		if !s.arrange(first, middle) {
			s.arrange(middle, last)
		}
		if last-first == 2 {
			return
		}
		split := s.partition(first, middle, last)
		if split-first < last-split {
			s.sort(first, split-1)
			first = split + 1
		} else {
			s.sort(split+1, last)
			last = split - 1
		}
	}
}

// partition moves the item in the middle to its final place, and returns that. No item before it is
// greater, and none after it is less.
func (s *sorter) partition(first, middle, last int) int {
	pivot := s.list.Item(middle)
	s.swap(middle, last-1)
	up := first + 1
	down := last - 2
	for {
		for ; s.less(s.list.Item(up), pivot); up++ {
			s.require(up <= last)
		}
		for ; s.less(pivot, s.list.Item(down)); down-- {
			s.require(down >= first)
		}
		if down < up {
			s.swap(last-1, up)
			return up
		}
		s.swap(up, down)
		up++
		down--
	}
}

func (s *sorter) require(inRange bool) {
	if !inRange {
		s.frame.Raise("invalid order function for sorting")
	}
}
