// Package httpkit has what the HTTP APIs of the library and of the store share: the choice of a handler by
// method, the checks of headers, queries and bodies, and the deadlines and the writing of responses.
//
// Its errors are plain text. Each API adds its own error codes, and the format of its error responses.
package httpkit
