package backup

import (
	"bytes"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
)

// checkSelection returns an error unless the user may read all keys that a request selects. Leaving out the
// others would give a client an incomplete backup without an error.
func checkSelection(user *access.Session, req api.ChangesRequest) error {
	if len(req.Databases) == 0 {
		return user.CheckPrefix(api.RoleReadOnly, kvwire.AllDatabases, req.Prefix)
	}
	for _, database := range req.Databases {
		if database < 0 || database >= api.Databases {
			return api.Errorf(api.CodeBadRequest, "databases: %d is out of range: use 0 to %d", database, api.Databases-1)
		}
		if err := user.CheckPrefix(api.RoleReadOnly, database, req.Prefix); err != nil {
			return err
		}
	}
	return nil
}

// keepSelected removes the changes of the keys that a request does not select.
func keepSelected(logs []api.LogChanges, req api.ChangesRequest) {
	isOther := func(c api.Change) bool {
		inDatabases := len(req.Databases) == 0 || slices.Contains(req.Databases, c.Database)
		return !inDatabases || !bytes.HasPrefix(c.Key, req.Prefix)
	}
	for i := range logs {
		logs[i].Changes = slices.DeleteFunc(logs[i].Changes, isOther)
	}
}
