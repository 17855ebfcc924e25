package session

import "errors"

// KeyFlag is a flag that selects keys. It refuses a second value, which would silently replace the
// first one.
type KeyFlag struct {
	// Value points to the variable that gets the value of the flag.
	Value *string
	isSet bool
}

// String implements pflag.Value.
func (f *KeyFlag) String() string { return *f.Value }

// Type returns the word for the value in the help.
func (*KeyFlag) Type() string { return "string" }

// Set stores the value, unless the flag already has one.
func (f *KeyFlag) Set(value string) error {
	if f.isSet {
		return errors.New("use it only once, and run the command for each prefix or range")
	}
	*f.Value, f.isSet = value, true
	return nil
}
