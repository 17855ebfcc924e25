// Package httpapi is the HTTP API of a node, and computes the status that it reports. api.go has the
// table of routes, and openapi.json describes them. The handlers reach the node through the interfaces in
// config.go.
//
// The package also reads the requests, writes the answers and counts them. It is the only place
// where an error becomes an answer.
package httpapi
