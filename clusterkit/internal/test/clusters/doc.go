// Package clusters has the tests of whole clusters of the library. Most run on virtual time.
package clusters
