// Package bench has the benchmarks on real processes. Its files have the build tag "bench".
//
//	make bench                                     # lists the benchmarks
//	make bench NAME=failover ARGS="-rounds 100"
//
// The script run has that list. main_test.go has the common flags, and package
// test/measure/timing is the driver.
//
// A benchmark starts a cluster with package harness, puts a load on it, and disturbs it. It passes each
// result to record or compare, which log it at once. A table of the medians follows the last benchmark.
// A benchmark fails if a request fails or data is lost. Only those about faults also have limits for time.
package bench
