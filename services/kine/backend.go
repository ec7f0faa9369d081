package main

import (
	"context"
	"errors"
	"time"

	"github.com/k3s-io/kine/pkg/server"
	"github.com/k3s-io/kine/pkg/ttl"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"rq/services/kine/table"
)

// backend is the driver: what kine's server asks of a database, answered by the table.
type backend struct {
	table       *table.Table
	vacuumLimit int64
}

// etcdError is the error that etcd's clients know.
func etcdError(err error) error {
	switch {
	case err == nil, errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, table.ErrCompacted):
		return server.ErrCompacted
	case errors.Is(err, table.ErrFuture):
		return server.ErrFutureRev
	case errors.Is(err, table.ErrNoKey):
		return rpctypes.ErrGRPCEmptyKey
	}
	return status.Error(codes.Unavailable, err.Error())
}

func keyValue(row *table.Row) *server.KeyValue {
	if row == nil {
		return nil
	}
	return &server.KeyValue{Key: row.Key, Value: row.Value, CreateRevision: row.CreateRevision, ModRevision: row.Revision, Lease: row.Lease}
}

// healthKey is created at startup. tests/kine/conformance.py links the program without one.
var healthKey = server.HealthKey

func (b *backend) Start(ctx context.Context) error {
	if healthKey != "" {
		if _, err := b.table.Create(ctx, healthKey, []byte(server.HealthVal), 0); err != nil {
			return err
		}
	}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) { // ttl.Run ends when its watch does
			watching, cancel := context.WithCancel(ctx)
			ttl.Run(watching, b)
			cancel()
		}
	}()
	return nil
}

func (b *backend) Get(ctx context.Context, key string, revision int64, keysOnly bool) (int64, *server.KeyValue, error) {
	state, row, err := b.table.Get(ctx, key, revision, keysOnly)
	return state.Revision, keyValue(row), etcdError(err)
}

func (b *backend) List(ctx context.Context, key, end string, limit, revision int64, keysOnly bool) (int64, []*server.KeyValue, error) {
	state, rows, err := b.table.List(ctx, table.Range{Key: key, End: end}, revision, limit, keysOnly)
	found := make([]*server.KeyValue, len(rows))
	for i := range rows {
		found[i] = keyValue(&rows[i])
	}
	return state.Revision, found, etcdError(err)
}

// ListStream is part of kine's interface, but is never reached: streamRanges answers those requests.
func (b *backend) ListStream(context.Context, string, string, int64, int64, bool) server.ListResult {
	values, failure := make(chan *server.KeyValue), make(chan error, 1)
	close(values)
	failure <- status.Error(codes.Unimplemented, "rq-kine streams ranges through Range")
	return server.ListResult{KVc: values, Errorc: failure}
}

func (b *backend) Count(ctx context.Context, key, end string, revision int64) (int64, int64, error) {
	state, count, err := b.table.Count(ctx, table.Range{Key: key, End: end}, revision)
	return state.Revision, count, etcdError(err)
}

func (b *backend) Create(ctx context.Context, key string, value []byte, lease int64) (int64, error) {
	outcome, err := b.table.Create(ctx, key, value, lease)
	if err == nil && !outcome.Done {
		return outcome.Revision, server.ErrKeyExists
	}
	return outcome.Revision, etcdError(err)
}

func (b *backend) Update(ctx context.Context, key string, value []byte, revision, lease int64) (int64, *server.KeyValue, bool, error) {
	outcome, err := b.table.Update(ctx, key, value, revision, lease)
	if outcome.Done {
		return outcome.Revision, &server.KeyValue{Key: key, Value: value, ModRevision: outcome.Revision, Lease: lease}, true, nil
	}
	return outcome.Revision, keyValue(outcome.Found), false, etcdError(err)
}

// Delete with revision 0 deletes whatever is there.
func (b *backend) Delete(ctx context.Context, key string, revision int64) (int64, *server.KeyValue, bool, error) {
	outcome, err := b.table.Delete(ctx, key, revision)
	for revision == 0 && err == nil && outcome.Found != nil {
		outcome, err = b.table.Delete(ctx, key, outcome.Found.Revision)
	}
	if outcome.Done || revision == 0 && err == nil {
		return outcome.Revision, &server.KeyValue{Key: key, ModRevision: outcome.Revision}, true, nil
	}
	return outcome.Revision, keyValue(outcome.Found), false, etcdError(err)
}

// Watch sends the changes of all keys from a revision on, or from now on for 0. kine picks those that its client wants.
func (b *backend) Watch(ctx context.Context, revision int64) server.WatchResult {
	batches, failure := make(chan server.EventBatch, 1), make(chan error, 1)
	state, err := b.table.State(ctx)
	result := server.WatchResult{CurrentRevision: state.Revision, Eventc: batches, Errorc: failure}
	after := revision - 1
	if revision == 0 {
		after = state.Revision
	}
	if err == nil && after+1 < state.Compacted {
		result.CompactRevision, err = state.Compacted, table.ErrCompacted
	}
	if err == nil {
		batches <- server.EventBatch{CurrentRev: min(after, state.Revision)} // kine reports progress only after a batch
	}
	go func() {
		defer close(batches)
		for err == nil {
			var changes []table.Change
			if changes, err = b.table.Changes(ctx, after); err == nil {
				after = changes[len(changes)-1].Revision
				select {
				case batches <- server.EventBatch{Events: events(changes, state.Compacted), CurrentRev: after}:
				case <-ctx.Done():
					return
				}
			}
		}
		if ctx.Err() == nil {
			failure <- etcdError(err)
		}
	}()
	return result
}

// As in etcd, an event has no value before it if that is compacted, although the table may still have it in memory.
func events(changes []table.Change, compacted int64) []*server.Event {
	made := make([]*server.Event, len(changes))
	for i := range changes {
		c := &changes[i]
		made[i] = &server.Event{Create: c.Created, Delete: c.Deleted, KV: keyValue(&c.Row)}
		if c.Revision > compacted {
			made[i].PrevKV = keyValue(c.Before)
		}
	}
	return made
}

// CurrentRevision is what kine tells watchers as their progress, once they have got that far.
func (b *backend) CurrentRevision(context.Context) (int64, error) {
	return b.table.Followed(), nil
}

func (b *backend) DbSize(ctx context.Context) (int64, error) {
	size, err := b.table.Size(ctx)
	return size.File, etcdError(err)
}

func (b *backend) Compact(ctx context.Context, revision int64) (int64, error) {
	state, err := b.table.Compact(ctx, revision, b.vacuumLimit)
	return state.Revision, etcdError(err)
}
