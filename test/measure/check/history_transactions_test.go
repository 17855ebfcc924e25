package check

import (
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestAccountsAreInSeveralPartitions(t *testing.T) {
	for i := range 20 {
		name := fmt.Sprint("run/bank/", i)
		accounts := map[int]int{}
		for _, key := range spread(name, 8) {
			if accounts[topology.PartitionOf(topology.HashCRC16Slots, key, 16)]++; UnitOf(key) != name || !IsAccount(key) {
				t.Errorf("%s is no account of %s", key, name)
			}
		}
		for _, n := range accounts {
			if n != 2 || len(accounts) != 8 {
				t.Fatalf("the partitions have these numbers of accounts of %s: %v", name, accounts)
			}
		}
	}
}
