//go:build !linux

package sysmon

// Quiet does nothing on this system.
func Quiet() {}
