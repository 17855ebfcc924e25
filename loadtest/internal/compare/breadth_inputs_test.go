package compare

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// keyShape makes keys of one length. A key has the name of its dataset, the prefix of its group, its
// number within the group, and the suffix.
type keyShape struct {
	prefix func(group int) string
	suffix string
}

var keyShapes = []keyShape{
	{func(group int) string { return fmt.Sprintf("%09d", group) }, ""},
	{func(group int) string { return fmt.Sprintf("%08x:", uint32(group)*0x9e3779b1) }, ":5f1d7c2ab04e93d6"},
	{func(group int) string { return fmt.Sprintf("tenants/eu-west/accounts/%06d/users/", group) }, "/profile"},
	{func(group int) string { return fmt.Sprintf("%04d", group) }, ""},
}

// inputs turns the sizes in the names of the rows into those of a run.
type inputs struct {
	shape keyShape
	// These are factors for the number of keys, the size of values, and the elements of a request or a collection.
	keyFactor, byteFactor, elementFactor float64
}

// newInputs returns the sizes of the names for seed 0. Another seed chooses a shape of keys, and
// factors between a half and two.
func newInputs(seed uint64) inputs {
	if seed == 0 {
		return inputs{keyShapes[0], 1, 1, 1}
	}
	random := rand.New(rand.NewPCG(seed, 0))
	factor := func() float64 { return math.Exp2(2*random.Float64() - 1) }
	return inputs{keyShapes[seed%uint64(len(keyShapes))], factor(), factor(), factor()}
}

func (in inputs) String() string {
	return fmt.Sprintf("Keys are like %q. Factors for the sizes in the names: keys %.2f, values %.2f, elements %.2f.",
		in.key("key:", 12, 34), in.keyFactor, in.byteFactor, in.elementFactor)
}

func scaled(nominal int, factor float64) int { return max(1, int(float64(nominal)*factor)) }

func (in inputs) elements(nominal int) int { return scaled(nominal, in.elementFactor) }

func (in inputs) key(dataset string, group, number int) string {
	return fmt.Sprintf("%s%s%03d%s", dataset, in.shape.prefix(group), number, in.shape.suffix)
}

// dataset has the nominal sizes of some keys with string values. Their names begin with its name.
type dataset struct {
	name             string
	keys, valueBytes int
}

// groupedKeys are the keys of a [dataset] in a run.
type groupedKeys struct {
	*keySpace
	// prefixes each select perPrefix keys.
	prefixes  []string
	perPrefix int
}

func (in inputs) keysOf(d dataset) *groupedKeys {
	g := &groupedKeys{perPrefix: in.elements(100)}
	var names strings.Builder
	for group := range scaled(d.keys, in.keyFactor/float64(g.perPrefix)) {
		g.prefixes = append(g.prefixes, d.name+in.shape.prefix(group))
		for number := range g.perPrefix {
			names.WriteString(in.key(d.name, group, number))
		}
	}
	keyBytes := len(in.key(d.name, 0, 0))
	g.keySpace = newKeySpace(0, max(keyBytes, scaled(d.valueBytes, in.byteFactor)))
	g.names = names.String()
	g.keyBytes = keyBytes
	return g
}
