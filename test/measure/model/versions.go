package model

import "fmt"

// Versions checks that a store never gives two values of a key the same version.
type Versions map[version]string

type version struct{ key, name string }

// Add records that a response has shown a version of a key with some data. It returns an error if
// that version had other data before. It ignores the version "".
func (v Versions) Add(key, name, data string) error {
	if name == "" {
		return nil
	}
	before, known := v[version{key, name}]
	v[version{key, name}] = data
	if known && before != data {
		return fmt.Errorf("version %s of key %q is %q and %q", name, key, before, data)
	}
	return nil
}
