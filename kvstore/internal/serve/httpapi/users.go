package httpapi

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

// RegisterUsers adds the routes of [api.PathUsers].
func RegisterUsers(r *mux.Router, users Users) {
	u := userRoutes{users}
	sub := r.PathPrefix(api.PathUsers).Subrouter()
	sub.Use(limitTime)
	sub.Path("/").Methods(http.MethodGet, http.MethodHead).HandlerFunc(checkParameters(u.list))
	sub.Path("/").Handler(notAllowed("GET, HEAD"))
	sub.Path("/{name}").Methods(http.MethodPut).HandlerFunc(checkParameters(u.put))
	sub.Path("/{name}").Methods(http.MethodPatch).HandlerFunc(checkParameters(u.change))
	sub.Path("/{name}").Methods(http.MethodDelete).HandlerFunc(checkParameters(u.delete))
	sub.Path("/{name}").Handler(notAllowed("PUT, PATCH, DELETE"))
	sub.Path("/{name}/token").Methods(http.MethodPost).HandlerFunc(checkParameters(u.rotate))
	sub.Path("/{name}/token").Handler(notAllowed("POST"))
}

type userRoutes struct{ users Users }

func (u userRoutes) list(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, api.Users{Users: u.users.List()})
}

func (u userRoutes) put(w http.ResponseWriter, r *http.Request) {
	user, err := readUser(w, r)
	if err != nil {
		Fail(w, err)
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
		Fail(w, err)
		return
	}
	writeJSON(w, user)
}

// readUser returns the rights in the body, with the name in the path.
func readUser(w http.ResponseWriter, r *http.Request) (user api.User, err error) {
	body, err := readBody(w, r, maxUserBytes)
	if err != nil {
		return user, err
	}
	if err := api.Unmarshal(body, &user); err != nil {
		return user, api.Errorf(api.CodeBadRequest, `body: %v: send JSON like {"role":"read-write","prefixes":["app/"]}`, err)
	}
	if name := mux.Vars(r)["name"]; user.Name == "" {
		user.Name = name
	} else if user.Name != name {
		return user, api.Errorf(api.CodeBadRequest, "name: it differs from the name in the path: leave it out")
	}
	return user, nil
}

func (u userRoutes) rotate(w http.ResponseWriter, r *http.Request) {
	name := mux.Vars(r)["name"]
	token, err := u.users.Rotate(r.Context(), name)
	answerToken(w, name, token, err)
}

func (u userRoutes) delete(w http.ResponseWriter, r *http.Request) {
	answerEmpty(w, u.users.Delete(r.Context(), mux.Vars(r)["name"]))
}

// answerToken writes the new token, if there is one.
func answerToken(w http.ResponseWriter, name, token string, err error) {
	if err != nil || token == "" {
		answerEmpty(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	writeJSON(w, api.Credential{User: name, Token: token})
}
