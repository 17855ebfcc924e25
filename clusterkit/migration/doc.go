// Package migration has what the engine and the library's copier share about copies of
// partitions: their limits ([Settings], [Override]), the [Throttle] and the [Slots] that enforce
// these, and the [Report] and [Rebalance] for operators. It also says in which phase a copy is, why it waits, and
// how long it will still take. The connections and the storage are in the packages that call it.
package migration
