package virtual

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// series is a collection of any type whose elements are numbered. It grows at its high end and shrinks at
// its low end, so two numbers say what it must contain.
type series struct {
	key  string
	kind seriesKind
	// width is the least number of bytes of an element.
	width int
}

// seriesState is the model of a series: it has the elements from first on, without next.
type seriesState struct {
	first, next int
	expires     bool
}

// seriesKind has the commands for one type, without their key.
type seriesKind struct {
	// add is followed by the arguments for each new element, in which $n is its number and $e the element.
	add, each string
	// trim removes the $n lowest elements, and leaves those from the number $first on. A type without it
	// names each element after remove.
	trim, remove string
	read         string
	// ordered is set if read keeps the order of the elements, and single if add takes only one.
	ordered, single bool
}

var seriesKinds = []seriesKind{
	{add: "RPUSH", each: "$e", trim: "LTRIM $n -1", read: "LRANGE 0 -1", ordered: true},
	{add: "HSET", each: "$e $n", remove: "HDEL", read: "HKEYS"},
	{add: "SADD", each: "$e", remove: "SREM", read: "SMEMBERS"},
	{add: "ZADD", each: "$n $e", trim: "ZREMRANGEBYSCORE -inf ($first", read: "ZRANGE 0 -1", ordered: true},
	{add: "XADD", each: "$n-1 f $e", trim: "XTRIM MINID $first", read: "XRANGE - +", ordered: true, single: true},
}

// elementPrefix tells elements from the other strings in a reply.
const elementPrefix = "element "

func drawSeries(rng *rand.Rand, key string) series {
	s := series{key: key, kind: oneOf(rng, seriesKinds...), width: oneOf(rng, 0, 0, 100)}
	if s.kind.single {
		s.width = oneOf(rng, 300, 1100)
	}
	return s
}

func (s series) element(number int) string {
	return fmt.Sprintf("%s%04d%*s", elementPrefix, number, s.width, "")
}

// command returns the words of a text, with the key after the first.
func (s series) command(text string) []string { return slices.Insert(strings.Fields(text), 1, s.key) }

// drawChange returns a command that changes the series, and the state after it. A collection gets pages
// above 64 elements or 1 KiB, and the steps cross these borders in both directions.
func (s series) drawChange(rng *rand.Rand, state seriesState) ([]string, seriesState) {
	length := state.next - state.first
	switch draw := rng.IntN(10); {
	case draw == 0 && length > 0:
		state.expires = true
		return s.command("EXPIRE 1000000"), state
	case draw < 4 && length > 1:
		count := oneOf(rng, 1, length/2, length-1)
		command := s.shrink(state, count)
		state.first += count
		return command, state
	default:
		count := oneOf(rng, 1, 2, 9, 63)
		if s.kind.single {
			count = 1
		}
		command := s.grow(state, count)
		state.next += count
		return command, state
	}
}

func (s series) grow(state seriesState, count int) []string {
	command := s.command(s.kind.add)
	for number := state.next; number < state.next+count; number++ {
		for word := range strings.FieldsSeq(s.kind.each) {
			word = strings.Replace(word, "$n", strconv.Itoa(number), 1)
			command = append(command, strings.Replace(word, "$e", s.element(number), 1))
		}
	}
	return command
}

func (s series) shrink(state seriesState, count int) []string {
	if s.kind.trim != "" {
		numbers := strings.NewReplacer("$n", strconv.Itoa(count), "$first", strconv.Itoa(state.first+count))
		return s.command(numbers.Replace(s.kind.trim))
	}
	command := s.command(s.kind.remove)
	for number := state.first; number < state.first+count; number++ {
		command = append(command, s.element(number))
	}
	return command
}

// has reports whether the strings in the reply to the read of the series show a state.
func (s series) has(state seriesState, reply []string) bool {
	var got, want []string
	for _, text := range reply {
		if strings.HasPrefix(text, elementPrefix) {
			got = append(got, text)
		}
	}
	if !s.kind.ordered {
		slices.Sort(got)
	}
	for number := state.first; number < state.next; number++ {
		want = append(want, s.element(number))
	}
	return slices.Equal(got, want)
}

// summarize returns the number of elements in a reply, with the lowest and the highest.
func summarize(reply []string) string {
	elements := slices.DeleteFunc(slices.Clone(reply), func(text string) bool { return !strings.HasPrefix(text, elementPrefix) })
	if len(elements) == 0 {
		return "no elements"
	}
	return fmt.Sprintf("%d from %.12s to %.12s", len(elements), slices.Min(elements), slices.Max(elements))
}
