//go:build !linux

package cable

import (
	"errors"
	"os"
)

const hasTUN = false

func openTUN(string) (*os.File, error) { return nil, errors.ErrUnsupported }
