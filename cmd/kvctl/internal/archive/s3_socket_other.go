//go:build !linux && !darwin

package archive

import "syscall"

func limitUnsent(syscall.Conn) {}
