package storage

import "github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"

const (
	// minItemOverhead is the least space that an item takes in addition to its key and value.
	minItemOverhead = 16
	// maxAmplification limits the share of garbage and overhead that a partition is charged with. More
	// than that is temporary, or does not depend on the amount of data.
	maxAmplification = 2.5
)

// PartitionSizes estimates the disk space of each partition with data, including its share of the
// overwritten values. A partition with an unfinished load counts towards loading instead. known is
// false if the store is closed or has failed.
func (s *Store) PartitionSizes() (sizes map[int]int64, loading int64, known bool) {
	if s.begin() != nil {
		return nil, 0, false
	}
	defer s.users.Done()
	sizes, loading = s.liveSizes()
	live := loading
	for _, size := range sizes {
		live += size
	}
	if live == 0 {
		return nil, 0, true
	}
	_, taken := s.Sizes()
	amplification := float64(taken-s.Garbage().Bytes) / float64(live)
	amplification = min(max(amplification, 1), maxAmplification)
	for partition, size := range sizes {
		sizes[partition] = int64(float64(size) * amplification)
	}
	return sizes, int64(float64(loading) * amplification), true
}

// liveSizes is like [Store.PartitionSizes], but counts only the current items.
func (s *Store) liveSizes() (sizes map[int]int64, loading int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sizeOf := func(partition uint32, generation uint64) (size int64) {
		for _, u := range s.tallies[layout.Generation{Partition: partition, Number: generation}].Usages {
			size += u.Bytes + u.Keys*minItemOverhead
		}
		return size
	}
	for partition, l := range s.loads {
		loading += sizeOf(partition, l.generation)
	}
	sizes = make(map[int]int64, len(s.checkpoints))
	for partition, c := range s.checkpoints {
		switch size := sizeOf(partition, c.Generation); {
		case s.loads[partition] != nil:
			loading += size
		case size > 0:
			sizes[int(partition)] = size
		}
	}
	return sizes, loading
}
