//go:build !linux || !(amd64 || arm64)

package filefault

// Launch does nothing, because this system has no injector.
func Launch() error { return nil }
