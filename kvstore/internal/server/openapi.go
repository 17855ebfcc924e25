package server

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// openAPI describes the requests below /v1. A test holds it against the handlers.
//
//go:embed openapi.json
var openAPI []byte

// description is an OpenAPI document.
type description struct {
	OpenAPI    string                                `json:"openapi"`
	Info       json.RawMessage                       `json:"info"`
	Paths      map[string]json.RawMessage            `json:"paths"`
	Components map[string]map[string]json.RawMessage `json:"components"`
}

// RegisterOpenAPI adds the route of the description of all endpoints. control describes
// those of the control plane.
func RegisterOpenAPI(r *mux.Router, control []byte) {
	var all, own description
	if err := json.Unmarshal(control, &all); err != nil {
		panic(fmt.Sprintf("openapi.json of the control plane: %v", err)) // it is part of the program
	}
	if err := json.Unmarshal(openAPI, &own); err != nil {
		panic(fmt.Sprintf("openapi.json: %v", err))
	}
	maps.Copy(all.Paths, own.Paths)
	for kind, parts := range own.Components {
		maps.Copy(all.Components[kind], parts)
	}
	r.Path("/openapi.json").Methods(http.MethodGet, http.MethodHead).HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		rest.WriteJSON(w, all)
	})
}
