//go:build !linux

package machine

// SetNiceness has an effect only on Linux.
func SetNiceness(int) {}
