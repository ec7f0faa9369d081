package table

import (
	"context"
	"errors"
	"log"
	"time"

	"rq/services/kine/client"
)

const (
	// Revisions that one transaction compacts. Other writes wait for it.
	compactRevisions = 1000
	// Less than this isn't worth a VACUUM.
	leastSpareBytes = 8 << 20

	// A row goes once the next row of its key is at or below ?1. The row of a deletion goes once it is below ?1.
	// Both statements begin at the compacted revision that they find, so two programs may compact at once.
	dropSQL = `DELETE FROM kine WHERE id IN (
		SELECT prev_revision FROM kine WHERE id > ` + compactedSQL + ` AND id <= ?1 AND NOT created
		UNION ALL SELECT id FROM kine WHERE id >= ` + compactedSQL + ` AND id < ?1 AND deleted)`
	markSQL = `UPDATE kine SET prev_revision = max(prev_revision, ?) WHERE name = 'compact_rev_key'`
)

// Size is that of the whole database, in bytes.
type Size struct{ File, Used int64 }

func (t *Table) Size(ctx context.Context) (Size, error) {
	_, rows, err := t.read(ctx, 0, 2, client.Statement{`SELECT page_count * page_size, (page_count - freelist_count) * page_size
		FROM pragma_page_count(), pragma_freelist_count(), pragma_page_size()`})
	if err != nil {
		return Size{}, err
	}
	if len(rows) != 1 {
		return Size{}, errors.New("rq didn't name the size of the database")
	}
	return Size{rows[0][0].Integer, rows[0][1].Integer}, nil
}

// Compact deletes what only reads below this revision need. Then it gives back the space that hasn't been needed since
// the last compaction, unless more than vacuumLimit bytes are in use (docs/internals/tools.md#rq-kine).
func (t *Table) Compact(ctx context.Context, revision, vacuumLimit int64) (State, error) {
	state, err := t.State(ctx)
	switch {
	case err != nil:
		return state, err
	case revision > state.Revision:
		return state, ErrFuture
	case revision <= state.Compacted:
		return state, ErrCompacted
	}
	if t.Followed() < revision { // wait, or this program's watchers would lose changes
		if _, err := t.Changes(ctx, revision-1); err != nil {
			return state, err
		}
	}
	before, err := t.Size(ctx)
	if err != nil {
		return state, err
	}
	for state.Compacted < revision {
		next := min(state.Compacted+compactRevisions, revision)
		if _, err := t.rq.Execute(ctx, client.Statement{dropSQL, next}, client.Statement{markSQL, next}); err != nil {
			return state, err
		}
		state.Compacted = next
	}
	if spare := before.File - before.Used; spare >= max(before.Used, leastSpareBytes) {
		if err := t.shrink(ctx, vacuumLimit); err != nil {
			log.Printf("The database keeps its size until the next compaction: %v", err)
		}
	}
	return state, nil
}

func (t *Table) shrink(ctx context.Context, vacuumLimit int64) error {
	size, err := t.Size(ctx)
	if err != nil || vacuumLimit == 0 {
		return err
	}
	if size.Used > vacuumLimit {
		log.Printf("The database uses %d of its %d MiB. That is above -vacuum-limit, so the rest is kept for later writes.", size.Used>>20, size.File>>20)
		return nil
	}
	begin := time.Now()
	if err := t.rq.Vacuum(ctx); err != nil {
		return err
	}
	log.Printf("The database used %d of its %d MiB. VACUUM gave the rest back in %.2f s.", size.Used>>20, size.File>>20, time.Since(begin).Seconds())
	return nil
}
