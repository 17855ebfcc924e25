//go:build !linux

package machine

// QuietSysmon does nothing on this system.
func QuietSysmon() {}
