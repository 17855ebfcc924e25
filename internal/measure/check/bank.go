package check

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
)

// audits returns the answered reads of all accounts of a bank, and none for another unit.
func (u *unit) audits() []*history.Operation {
	if !slices.ContainsFunc(u.keys, history.IsAccount) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(u.ops), func(o *history.Operation) bool {
		return o.Outcome != target.OK || !o.Op.IsRead() || len(o.Steps()) != len(u.keys)
	})
}

// balanced finds reads of all accounts of a bank whose total is not 0.
func balanced(u *unit, report report) {
	for _, o := range u.audits() {
		var balances [][]byte
		for i := range o.Steps() {
			if r := o.Answer(i); r.Found {
				balances = append(balances, r.Value)
			}
		}
		if wrong := wrongTotal(balances); wrong != "" {
			report(Unbalanced, "the read at %v shows %s", o.Call, wrong)
		}
	}
}

// wrongTotal describes what is wrong with the balances of a bank. It returns "" if their
// total is 0.
func wrongTotal(balances [][]byte) string {
	total := int64(0)
	for _, balance := range balances {
		n, err := strconv.ParseInt(string(balance), 10, 64)
		if err != nil {
			return fmt.Sprintf("the balance %.40q, which is no number", balance)
		}
		total += n
	}
	if total != 0 {
		return fmt.Sprintf("a total of %d instead of 0", total)
	}
	return ""
}

// Banks collects the balances in a copy of a store, such as a backup, by bank.
type Banks map[string][][]byte

// Add adds a key of the copy. It ignores keys that are no accounts.
func (b Banks) Add(key string, value []byte) {
	if history.IsAccount(key) {
		bank := history.UnitOf(key)
		b[bank] = append(b[bank], value)
	}
}

// Findings returns a finding for each bank whose total is not 0. where names the copy.
func (b Banks) Findings(where string) []Finding {
	var found []Finding
	for _, bank := range slices.Sorted(maps.Keys(b)) {
		if wrong := wrongTotal(b[bank]); wrong != "" {
			found = append(found, Finding{Kind: Unbalanced, Unit: bank, Detail: where + " has " + wrong})
		}
	}
	return found
}
