package scan

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
)

// pager reads one page of a scan, without a check of rights. [Scanner] implements it.
type pager interface {
	Scan(ctx context.Context, query Query) (api.ScanAnswer, error)
}

// scanAs reads one page for a user. Each page is checked, because rights can change during a scan.
func scanAs(ctx context.Context, session *access.Session, pages pager, query Query) (api.ScanAnswer, error) {
	if err := checkRights(session, api.RoleReadOnly, query); err != nil {
		return api.ScanAnswer{}, err
	}
	if err := reservePage(ctx, query); err != nil {
		return api.ScanAnswer{}, err
	}
	return pages.Scan(ctx, query)
}

// checkRights returns an error unless the user has the role for all keys that the query can select.
func checkRights(session *access.Session, role api.Role, query Query) error {
	prefix, err := query.KeyPrefix()
	if err != nil {
		return err
	}
	return session.CheckPrefix(role, query.KeyDatabase(), prefix)
}
