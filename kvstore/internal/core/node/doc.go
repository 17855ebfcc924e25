// Package node is the key-value store on one node. It decides what commands do to
// keys; package engine replicates the effects and copies partitions.
//
// Every request passes through these files:
//
//  1. call.go finds the primary. If that is another node, forward.go sends
//     the request there.
//  2. execute.go evaluates the commands and appends their effects to the log.
//     The engine answers when all in-sync replicas have them on disk.
//  3. replica.go adds the committed effects to the tables in overlay.go, where reads
//     find them. applier.go moves the tables to package storage.
package node
