package api

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// Role says what a user may do. Each role includes the ones before it.
type Role string

// The roles, in ascending order. [RoleReadOnly] and [RoleReadWrite] are for keys,
// [RoleOperator] also changes the cluster, and [RoleAdmin] also manages users.
const (
	RoleReadOnly  Role = "read-only"
	RoleReadWrite Role = "read-write"
	RoleOperator  Role = "operator"
	RoleAdmin     Role = "admin"
)

// Roles are all roles in ascending order.
var Roles = []Role{RoleReadOnly, RoleReadWrite, RoleOperator, RoleAdmin}

// Includes reports whether a user with role r may do what needs the other role.
func (r Role) Includes(other Role) bool {
	return slices.Index(Roles, r) >= slices.Index(Roles, other)
}

// User is a client of the store with its rights.
type User struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Prefixes limit the keys that the user can read and write. Without any, these are all
	// keys. In a request that changes a user, nil keeps them, and an empty list allows all keys.
	Prefixes []string `json:"prefixes,omitzero"`
	// Databases limit the databases that the user can use. Without any, a user with Prefixes has
	// only database 0, and other users have all. In a request that changes a user, nil keeps them,
	// and an empty list removes them.
	Databases []int `json:"databases,omitzero"`
}

// MayUse reports whether the user has rights in a database, or in each one for [kvwire.AllDatabases].
func (u User) MayUse(database int) bool {
	switch {
	case len(u.Databases) == 0:
		return database == 0 || len(u.Prefixes) == 0
	case database != kvwire.AllDatabases:
		return slices.Contains(u.Databases, database)
	}
	for each := range Databases {
		if !slices.Contains(u.Databases, each) {
			return false
		}
	}
	return true
}

// Users is the response to a request for all users.
type Users struct {
	Users []User `json:"users"`
}

// Credential is the response to a request that creates a token. The cluster does not
// store the token, so it cannot be read again.
type Credential struct {
	User  string `json:"user"`
	Token string `json:"token"`
}
