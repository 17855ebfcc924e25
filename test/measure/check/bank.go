package check

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// audits returns the answered reads of all accounts of a bank, and none for another unit.
func (u *unit) audits() []model.Operation {
	if !slices.ContainsFunc(u.keys(), IsAccount) {
		return nil
	}
	return u.fullReads()
}

// checkTotals reports the audits whose total is not 0.
func (u *unit) checkTotals() {
	for _, audit := range u.audits() {
		var balances []string
		for _, step := range audit.Steps {
			if step.Shown.Found {
				balances = append(balances, step.Shown.Data)
			}
		}
		if wrong := wrongTotal(balances); wrong != "" {
			u.report(Unbalanced, "the read at %v shows %s", audit.Call, wrong)
		}
	}
}

// wrongTotal describes what is wrong with the balances of a bank. It returns "" if their
// total is 0.
func wrongTotal(balances []string) string {
	total := int64(0)
	for _, balance := range balances {
		n, err := strconv.ParseInt(balance, 10, 64)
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
type Banks map[string][]string

// Add adds a key of the copy. It ignores keys that are no accounts.
func (b Banks) Add(key string, value []byte) {
	if IsAccount(key) {
		bank := UnitOf(key)
		b[bank] = append(b[bank], string(value))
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
