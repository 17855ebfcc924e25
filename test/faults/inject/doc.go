// Package inject causes faults in the files, the disks and the clocks of real processes.
//
//   - filefault.go makes single file operations fail or wait.
//   - disk.go gives a node a disk that can fill up, break or lose power.
//   - wallclock.go changes the time of day of one process.
package inject
