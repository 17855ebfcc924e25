package collection

import "math"

// maxSampledBytes ends the sampling of a tree early, so that large elements do not make it expensive. It
// is more than one element can have. Otherwise a single large one would stand for all that follow it.
const maxSampledBytes = MaxElementBytes + 4<<20

// EstimatePageBytes returns about how many bytes the pages of the collection take, with keyBytes more for
// the key of each. It reads only the pages on the way to some evenly spaced elements, the samples.
//
// Each element has an equal share of every page above it. For example, in a leaf of 400 bytes with four
// elements, each has 100. The shares of all elements add up to the size of the pages. So the result is
// exact if all elements are samples, and the sampling does not end early.
func (c *Collection) EstimatePageBytes(samples, keyBytes int) int64 {
	var total float64
	for i := range c.trees {
		total += c.trees[i].estimatePageBytes(samples, keyBytes)
	}
	return int64(math.Round(total))
}

func (t *tree) estimatePageBytes(samples, keyBytes int) float64 {
	length := t.len()
	if length == 0 || t.root.isLeaf() {
		return 0
	}
	samples = min(samples, length)
	var shares float64
	taken, readBytes := 0, 0
	for ; taken < samples && readBytes < maxSampledBytes; taken++ {
		position := (2*taken + 1) * length / (2 * samples) // the middle of one of equal stretches
		for n := t.root; !n.isLeaf(); {
			i, within := n.childAt(position)
			isNew := n.children[i].node == nil
			n = t.load(n, i, forRange(position, position+1))
			if n == nil {
				return 0
			}
			if isNew {
				readBytes += len(n.stored)
			}
			shares += float64(keyBytes+len(n.stored)) / float64(n.count())
			position = within
		}
	}
	return shares / float64(taken) * float64(length)
}
