package api

// Databases is the number of databases. Each is a separate set of keys, and has a number from 0 on.
// Requests that name none use database 0. Locks and objects are always there.
const Databases = 16

// QueryDatabase is the number of the database, on all paths for keys. An unsorted scan also takes
// [QueryAllDatabases].
const QueryDatabase = "db"

// QueryAllDatabases makes [PathScan] read all databases of a partition from one snapshot, in the
// order of their numbers.
const QueryAllDatabases = "all"

// AllDatabases stands for all databases where a scan or a watch takes a number.
const AllDatabases = -1
