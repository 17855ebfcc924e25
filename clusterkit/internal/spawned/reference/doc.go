// Package reference compares the trace decoder of package spawned with golang.org/x/exp/trace. It is a module
// of its own, so that importers of clusterkit do not depend on x/exp.
package reference
