package main

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
)

// optionalBool is a flag that is true, false or unset. The empty text means unset.
type optionalBool struct{ field **bool }

func (o optionalBool) Type() string { return "bool" }

func (o optionalBool) String() string {
	if *o.field == nil {
		return ""
	}
	return strconv.FormatBool(**o.field)
}

func (o optionalBool) Set(text string) error {
	if text == "" {
		*o.field = nil
		return nil
	}
	value, err := notation.Bool(text)
	if err != nil {
		return err
	}
	*o.field = &value
	return nil
}
