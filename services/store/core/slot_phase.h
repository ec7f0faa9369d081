/* The phases of a database in the registry, and the events that change them. slot_phase.c has the table. */
#ifndef RQ_STORE_SLOT_PHASE_H
#define RQ_STORE_SLOT_PHASE_H

typedef enum slot_phase {
        SLOT_NO_PHASE,
        SLOT_FORKING,  /* its source hasn't reached the fork, or the task copies it */
        SLOT_WAITING,  /* it is closed, until fewer databases are open */
        SLOT_OPENING,  /* the task has the database; it closes it first if it is open */
        SLOT_RUNNING,
        SLOT_DRAINING, /* it gets no records and no uses, and makes its last checkpoint */
        SLOT_LEAVING,  /* a load has replaced its file, and uses are still entered */
        SLOT_RETIRING, /* likewise for a snapshot. It stays so until the registry is closed */
        SLOT_HALTING,  /* it is damaged: its writer has stopped, and uses are still entered */
        SLOT_CLOSING,  /* the task has the database */
        SLOT_FAILING,  /* likewise, but it is purged or halted, and its files may lack entries */
        SLOT_FAILED,   /* its records are dropped, or spooled for a repair. The log keeps them */
        SLOT_PHASES,
} slot_phase;

typedef enum slot_event {
        SLOT_ON_COPIED,
        SLOT_ON_ADMITTED, /* it may be opened */
        SLOT_ON_OPENED,
        SLOT_ON_UNUSED,   /* it is idle, or another database needs its place */
        SLOT_ON_DURABLE,
        SLOT_ON_STALLED,  /* its checkpoint has met damage, so it cannot be closed */
        SLOT_ON_CLOSED,
        SLOT_ON_LOADED,   /* a load has replaced its file */
        SLOT_ON_VACATED,  /* no use is entered any more */
        SLOT_ON_SNAPSHOT, /* a snapshot replaces all databases */
        SLOT_ON_PURGED,   /* it is purged, and gives up its remaining work */
        SLOT_ON_HALTED,   /* it is to be repaired */
        SLOT_ON_DAMAGED,
        SLOT_ON_REPAIRED,
        SLOT_EVENTS,
} slot_event;

/* SLOT_NO_PHASE: that event cannot occur in that phase. */
slot_phase slot_phase_after(slot_phase phase, slot_event event);

#endif
