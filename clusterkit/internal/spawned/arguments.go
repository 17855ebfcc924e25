package spawned

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// argument is a pointer or a string that only one call has received.
type argument struct {
	// value keeps the memory alive, so that nothing else gets its address.
	value reflect.Value
	// address is in the form of a dump, such as "0xc000012345".
	address string
}

// Tag records a pointer or a string that was allocated for this call alone. An orphan that has it
// among the arguments of its functions works for the call.
func (w *Watch) Tag(pointerOrString any) {
	value := reflect.ValueOf(pointerOrString)
	w.trail.arguments = append(w.trail.arguments, argument{value, fmt.Sprintf("%p", value.UnsafePointer())})
}

// sharesArgument reports whether a goroutine holds an argument of the call. A dump shows the address
// and the length of a string, and appends a question mark to a word that may be outdated:
//
//	main.copyPartition({0xc000012345, 0xb}, 0xc000100000?)
func (t *trail) sharesArgument(g dumped) bool {
	return slices.ContainsFunc(t.arguments, func(a argument) bool {
		for _, delimiter := range []string{",", "}", ")"} {
			if strings.Contains(g.text, a.address+delimiter) {
				return true
			}
		}
		return false
	})
}
