package server

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxUserBytes limits the body of a request about a user.
const maxUserBytes = 8 << 10

// Users are the users of the cluster. Their errors are of package api.
type Users interface {
	List() []api.User
	Put(ctx context.Context, user api.User) (token string, err error)
	Change(ctx context.Context, change api.User) (api.User, error)
	Rotate(ctx context.Context, name string) (token string, err error)
	Delete(ctx context.Context, name string) error
}

// UserRoutes returns the routes of [kvwire.PathUsers].
func UserRoutes(users Users) []rest.Route {
	u := userRoutes{users}
	forAdmins := func(path string, methods ...rest.Method) rest.Route {
		return rest.Route{Path: path, Methods: methods, Timeout: rest.NodeTimeout, Role: api.RoleAdmin}
	}
	return []rest.Route{
		forAdmins(kvwire.PathUsers, rest.Get(u.list), rest.Head(u.list)),
		forAdmins(kvwire.PathUsers+"{name}",
			rest.Put(u.put).With(httpkit.Idempotent),
			rest.Patch(u.change).With(httpkit.Action),
			rest.Delete(u.delete).With(httpkit.Action),
		),
		forAdmins(kvwire.PathUsers+"{name}/token", rest.Post(u.rotate).With(httpkit.Action|httpkit.Bodyless)),
	}
}

type userRoutes struct{ users Users }

func (u userRoutes) list(w http.ResponseWriter, _ *http.Request) {
	rest.WriteJSON(w, api.Users{Users: u.users.List()})
}

func (u userRoutes) put(w http.ResponseWriter, r *http.Request) {
	user, err := readUser(w, r)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	token, err := u.users.Put(r.Context(), user)
	answerToken(w, user.Name, token, err)
}

func (u userRoutes) change(w http.ResponseWriter, r *http.Request) {
	user, err := readUser(w, r)
	if err == nil {
		user, err = u.users.Change(r.Context(), user)
	}
	if err != nil {
		rest.Fail(w, err)
		return
	}
	rest.WriteJSON(w, user)
}

// readUser returns the rights in the body, with the name in the path.
func readUser(w http.ResponseWriter, r *http.Request) (user api.User, err error) {
	body, err := rest.ReadBody(w, r, maxUserBytes)
	if err != nil {
		return user, err
	}
	if err := api.Unmarshal(body, &user); err != nil {
		return user, api.Errorf(api.CodeBadRequest, `body: %v: send JSON like {"role":"read-write","prefixes":["app/"]}`, err)
	}
	if name := rest.PathValue(r, "name"); user.Name == "" {
		user.Name = name
	} else if user.Name != name {
		return user, api.Errorf(api.CodeBadRequest, "the name in the body differs from the name in the path: leave it out")
	}
	return user, nil
}

func (u userRoutes) rotate(w http.ResponseWriter, r *http.Request) {
	name := rest.PathValue(r, "name")
	token, err := u.users.Rotate(r.Context(), name)
	answerToken(w, name, token, err)
}

func (u userRoutes) delete(w http.ResponseWriter, r *http.Request) {
	rest.RespondEmpty(w, u.users.Delete(r.Context(), rest.PathValue(r, "name")))
}

// answerToken writes the new token, if there is one.
func answerToken(w http.ResponseWriter, name, token string, err error) {
	if err != nil || token == "" {
		rest.RespondEmpty(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	rest.WriteJSON(w, api.Credential{User: name, Token: token})
}
