//go:build !linux

package inject

import (
	"context"
	"errors"
	"os"
)

func shutDown(string) error          { return errors.ErrUnsupported }
func allocate(*os.File, int64) error { return errors.ErrUnsupported }

// ImageDir returns the directory for disk images, which is dir.
func ImageDir(dir string, _ int64) string { return dir }

// LacksForDisks returns why this machine cannot create disks.
func LacksForDisks(context.Context) string { return "loop devices are of Linux" }
