package raftnode

import (
	"errors"
	"fmt"
	"strings"
)

// ConvertedSuffix follows the UUID in the greetings of a cluster that was converted from release
// 0.0.1. That release checks no protocol version, but it refuses other clusters.
const ConvertedSuffix = "/converted-from-d6d9e75"

// errUnconverted is returned when a converted node connects to a peer that is not converted.
var errUnconverted = errors.New("the node still runs release 0.0.1, or cannot run in a cluster that was converted from it")

// refused returns the error for a peer's refusal of the greeting.
func (g greeting) refused(reason string) error {
	if uuid, converted := strings.CutSuffix(g.cluster, ConvertedSuffix); converted && strings.Contains(reason, "cluster "+uuid+",") {
		return errUnconverted
	}
	return fmt.Errorf("refused: %s", reason)
}
