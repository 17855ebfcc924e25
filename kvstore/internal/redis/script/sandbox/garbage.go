package sandbox

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"unsafe"
	"weak"
)

// This file gives a run the memory of its garbage back, if it has [Limits.Collects].
//
// Only Go's garbage collector knows which values are still in use. A walk through the variables of the
// program would miss those that a library or an unfinished expression holds, and the long string behind
// a short result of string.sub. So the machine keeps weak pointers to a random sample of the strings,
// tables and functions, as a heap profiler does. When the memory is used up, the samples that are still
// alive show how much is in use. All other memory stays charged until the run ends.

// sampleBytes is the average number of bytes that are allocated between two samples. With 100 MiB in
// use, the estimate is then off by about one percent.
const sampleBytes = 16 << 10

// samples estimates how much of the memory that a run has allocated for its values is still in use.
type samples struct {
	taken []sample
	// charged is the part of the run's charges that the samples stand for.
	charged int
}

// sample is an allocation that stands for some bytes, its own and those of others that were not chosen.
type sample struct {
	value weak.Pointer[byte]
	bytes int
}

// attribute records that some bytes, which the caller has charged, are free again once a value is garbage.
func (m *Machine) attribute(value unsafe.Pointer, bytes int) {
	if !m.limits.Collects || bytes == 0 {
		return
	}
	m.samples.charged += bytes
	if rand.IntN(sampleBytes) < bytes {
		m.samples.taken = append(m.samples.taken, sample{value: weak.Make((*byte)(value)), bytes: max(bytes, sampleBytes)})
	}
}

// chargeTable charges memory that is in use for as long as a table is.
func (m *Machine) chargeTable(t *Table, bytes int) {
	m.Charge(bytes)
	m.attribute(unsafe.Pointer(t), bytes)
}

// collect makes room for an allocation by refunding the garbage, and reports whether there is room now.
// An eighth of the memory must remain free, or the run would spend its time on collections.
func (m *Machine) collect(bytes int) bool {
	if !m.limits.Collects {
		return false
	}
	m.refund()
	if m.left.Memory-bytes > m.limits.Memory/2 { // Go's own collections have found enough
		return true
	}
	runtime.GC()
	m.refund()
	return m.left.Memory-bytes > m.limits.Memory/8
}

// refund replaces the charges for values with the estimate of those that are still in use.
func (m *Machine) refund() {
	s := &m.samples
	s.taken = slices.DeleteFunc(s.taken, func(taken sample) bool { return taken.value.Value() == nil })
	inUse := 0
	for _, taken := range s.taken {
		inUse += taken.bytes
	}
	m.left.Memory += s.charged - inUse
	s.charged = inUse
	m.allocated += wornAfter
}
