package main

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
)

// optionalBool is a flag that is true, false or unset. The empty text means unset.
type optionalBool struct{ value *bool }

func (o *optionalBool) Type() string { return "bool" }

func (o *optionalBool) String() string {
	if o.value == nil {
		return ""
	}
	return strconv.FormatBool(*o.value)
}

func (o *optionalBool) Set(text string) error {
	if text == "" {
		o.value = nil
		return nil
	}
	value, err := notation.Bool(text)
	if err == nil {
		o.value = &value
	}
	return err
}
