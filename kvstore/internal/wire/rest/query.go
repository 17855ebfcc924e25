package rest

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// serve calls the handler, unless the request has a part that the handler must not ignore.
func (m Method) serve(w http.ResponseWriter, r *http.Request) {
	if err := m.check(r); err != nil {
		Fail(w, api.Errorf(api.CodeBadRequest, "%v", err))
		return
	}
	m.Handle(w, r)
}

func (m Method) check(r *http.Request) error {
	if err := httpkit.CheckRequest(r, m.Traits); err != nil {
		return err
	}
	if err := m.checkDatabaseHeader(r); err != nil {
		return err
	}
	if err := httpkit.StrictQuery(r, m.Parameters...); err != nil {
		return err
	}
	if r.ContentLength != 0 && r.Method != http.MethodPut && r.Method != http.MethodPatch && r.Method != http.MethodPost {
		return fmt.Errorf("body: a %s request must not have one", r.Method)
	}
	return nil
}

// checkDatabaseHeader returns an error if a header names another database than the one that the handler uses.
func (m Method) checkDatabaseHeader(r *http.Request) error {
	for _, name := range []string{"Clusterkit-Db", "Clusterkit-Database"} {
		named := r.Header.Get(name)
		if named == "" || !slices.Contains(m.Parameters, kvwire.QueryDatabase) {
			continue
		}
		if named != cmp.Or(r.URL.Query().Get(kvwire.QueryDatabase), "0") {
			return fmt.Errorf("header %s: it is not supported: select a database with the query parameter db", name)
		}
	}
	return nil
}

// Number parses a query parameter that is a whole number from least to most.
func Number(name, value string, least, most int) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < least || n > most {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %q is not a whole number from %d to %d", name, value, least, most)
	}
	return n, nil
}

// Boolean parses a query parameter that is true or false.
func Boolean(query url.Values, name string, ifAbsent bool) (bool, error) {
	if !query.Has(name) {
		return ifAbsent, nil
	}
	value := query.Get(name)
	if value != "true" && value != "false" {
		return false, api.Errorf(api.CodeBadRequest, "query %s: %q is neither true nor false", name, value)
	}
	return value == "true", nil
}

// Database returns the database that a query names, or 0.
func Database(query url.Values) (int, error) {
	if !query.Has(kvwire.QueryDatabase) {
		return 0, nil
	}
	return Number(kvwire.QueryDatabase, query.Get(kvwire.QueryDatabase), 0, api.Databases-1)
}

// Limit returns the parameter [kvwire.QueryLimit], which may be from 1 to highest.
func Limit(query url.Values, ifAbsent, highest int) (int, error) {
	if !query.Has(kvwire.QueryLimit) {
		return ifAbsent, nil
	}
	return Number(kvwire.QueryLimit, query.Get(kvwire.QueryLimit), 1, highest)
}
