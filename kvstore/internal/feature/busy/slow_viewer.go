package busy

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// viewer is a user that asks for the slow requests. Every user sees its own. An operator also sees where those of
// others have waited, but only an admin sees their senders. Keys need the permission to read them.
type viewer struct {
	name                    string
	seesOthers, seesSenders bool
	permissions             rest.Permissions
}

func viewerOf(session *access.Session) viewer {
	user := session.User()
	return viewer{
		name:        user.Name,
		seesOthers:  user.Role.Includes(api.RoleOperator),
		seesSenders: user.Role.Includes(api.RoleAdmin),
		permissions: session,
	}
}

// visible returns the requests as the viewer may see them.
func (v viewer) visible(requests []api.SlowRequest) (shown []api.SlowRequest) {
	for _, request := range requests {
		isOwn := v.name != "" && request.User == v.name
		if !isOwn && !v.seesOthers {
			continue
		}
		if !isOwn && !v.seesSenders {
			request.Sender = api.Sender{API: request.API}
		}
		// A truncated key is longer than any prefix of a user, so it has the permissions of the whole key.
		if v.permissions.CheckPrefix(api.RoleReadOnly, request.Database, request.Key) != nil {
			request.Key = nil
			request.Truncated = false
		}
		shown = append(shown, request)
	}
	return shown
}
