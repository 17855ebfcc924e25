// Package filefaults has only tests. Each makes one file operation of a real kvnode fail, and checks
// that no acknowledged write is lost. They run a build of kvnode whose files are so small that a few
// hundred writes fill, compact and remove them.
package filefaults
