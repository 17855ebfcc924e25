package target

// EachNode returns one target for each endpoint of t, which sends all operations there. They share the
// connections of t, and must not be closed. It returns nil unless the protocol is [HTTP] or [RESP].
func EachNode(t Target) []Target {
	var nodes []Target
	switch t := t.(type) {
	case *limited:
		return EachNode(t.Target)
	case *httpTarget:
		for _, address := range t.nodes {
			one := *t
			one.nodes = []string{address}
			one.rotation = newRotation(1)
			nodes = append(nodes, &one)
		}
	case *anyServer:
		for _, server := range t.servers {
			nodes = append(nodes, server)
		}
	}
	return nodes
}
