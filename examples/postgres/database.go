package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	_ "github.com/lib/pq" // the driver
)

const maxConnections = 16

const schema = `
CREATE TABLE IF NOT EXISTS owner (
	only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
	store_id text NOT NULL
);
ALTER TABLE owner ADD COLUMN IF NOT EXISTS seal text NOT NULL DEFAULT '';
CREATE TABLE IF NOT EXISTS entries (
	partition_id text,
	key          bytea,
	value        bytea   NOT NULL,
	deleted      boolean NOT NULL,
	epoch        bigint  NOT NULL,
	counter      bigint  NOT NULL,
	PRIMARY KEY (partition_id, key)
)`

// database holds the entries of one node.
type database struct {
	pool *sql.DB
	// storeID is the ID under which the cluster knows these data.
	storeID string
}

// openDatabase claims an empty database for a new node. A returning node must find its own,
// because the cluster relies on the copies in it.
func openDatabase(ctx context.Context, url, storeID string, returning bool) (*database, error) {
	if url == "" {
		return nil, errors.New("DATABASE_URL is not set: give each node a database of its own, such as postgres://localhost/node1")
	}
	pool, err := sql.Open("postgres", url)
	if err != nil {
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	pool.SetMaxOpenConns(maxConnections)
	pool.SetMaxIdleConns(maxConnections)
	db := &database{pool: pool, storeID: storeID}
	_, err = pool.ExecContext(ctx, schema)
	if err == nil && !returning {
		_, err = pool.ExecContext(ctx, `INSERT INTO owner (store_id) VALUES ($1) ON CONFLICT DO NOTHING`, storeID)
	}
	if err == nil {
		err = db.checkOwner(ctx)
	}
	if err != nil {
		db.close()
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	return db, nil
}

func (db *database) checkOwner(ctx context.Context) error {
	var owner string
	err := db.pool.QueryRowContext(ctx, `SELECT store_id FROM owner`).Scan(&owner)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return errors.New("the database is empty, but this node had data: name its database, or delete its data directory so that it copies them again")
	case err != nil:
		return err
	case owner != db.storeID:
		return errors.New("the database belongs to another data directory: give each node its own, and a new directory an empty one")
	}
	return nil
}

func (db *database) close() {
	_ = db.pool.Close() // every write was committed before its answer
}
