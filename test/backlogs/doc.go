// Package backlogs has only tests. They run libraries for job queues and caches against three real
// nodes, with so much data that single requests of the libraries become large ones.
//
// Each library has a program in testdata, which takes the name of one step as its argument. A step
// ends with status 0 if it has succeeded. Its environment has:
//
//	HOST, PORT  the Redis port to use
//	SIZE        the size of the backlog, in jobs or keys
//	LEDGER      a file to which the program appends the number of each job that it runs
//
// So the test counts the jobs without asking the store.
package backlogs
