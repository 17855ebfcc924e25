// Package manual has only tests. They check the documentation against the repository.
package manual
