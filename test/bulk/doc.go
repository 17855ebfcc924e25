// Package bulk measures moves, backups, restores and verification on real processes.
//
//	make bulk-bench   # speed against baselines, the latency of requests, and freed space
//	make bulk-scale   # more data than memory, nearly full disks, and a saturating load
//
// The tests skip without -figures, and no test fails because of a speed. Each result is logged
// at once, and a table of the medians follows the last test. main_test.go has the common flags.
package bulk
