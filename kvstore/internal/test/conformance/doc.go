// Package conformance has only tests. They check that the store answers like Redis 7.0. Most send
// the same commands to both and compare the replies, so they skip if redis-server is not installed.
//
// There are two kinds of random input:
//
//   - TestAgainstRedis plays scripts of commands over two connections (compare_test.go and
//     scripts_test.go).
//   - TestCombinationsAgainstRedis plays programs, which also vary the way in, the database and the
//     user (combinations_test.go, programs_test.go, ways_test.go and referee_test.go).
//
// Both draw their commands from forms_test.go, and accept only the differences that
// differences_test.go lists. Each of the other files has the fixed cases of one subject.
package conformance
