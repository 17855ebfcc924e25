// Package kvwire has what the store's nodes, its Go client and kvctl must agree on, and an application
// does not need: the paths, query parameters and headers of the HTTP API, its defaults, and reserved keys.
//
// The bodies of the requests, the errors, and the limits that matter to an application are in
// kvstore/api, which imports this package. Nodes and clients of different releases work together, so
// the paths, names and keys here must not change.
package kvwire
