// Package docs has only tests. They check the documentation against the repository.
package docs
