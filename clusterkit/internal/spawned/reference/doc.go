// Package reference compares the decoder of package gotrace with golang.org/x/exp/trace. It is a module
// of its own, so that importers of clusterkit do not depend on x/exp.
package reference
