package degraded

// Holder gives the packages of this module the monitor of a node, without adding to its public API.
// The node embeds a Holder under an unexported name, and the engine passes the node to [MonitorOf].
type Holder struct{ held *Monitor }

// Hold returns a holder of the monitor.
func Hold(m *Monitor) Holder { return Holder{held: m} }

func (h Holder) monitor() *Monitor { return h.held }

// Node is a type that embeds a [Holder].
type Node interface{ monitor() *Monitor }

// MonitorOf returns the monitor of a node.
func MonitorOf(n Node) *Monitor { return n.monitor() }
