/* The versions of the protocol between the services of a node. Compare a peer's minor only with these names.
 *
 * Releases 0.1 to 0.6 have the minors 6, 13, 15, 17, 18 and 19, so additions up to minor 6 need no check.
 * proto/README.md lists the messages and fields of each minor. */
#ifndef RQ_IPC_VERSIONS_H
#define RQ_IPC_VERSIONS_H

enum {
        IPC_VERSION        = 1,
        IPC_PROTOCOL_MINOR = 20, /* of this build; an older receiver can ignore what a minor adds */
        IPC_FEATURE_LEVEL  = 1,  /* for additions that all services must know before they are used */
};

/* The minor that introduced each feature. */
enum {
        IPC_MINOR_RESEED         = 7,
        IPC_MINOR_DIGEST         = 7,
        IPC_MINOR_LEAVE_OUT      = 8,
        IPC_MINOR_PROMOTE        = 11,
        IPC_MINOR_COMPARE        = 11,
        IPC_MINOR_TURN           = 12,
        IPC_MINOR_CHANGES        = 13,
        IPC_MINOR_BACKUP_STATE   = 14,
        IPC_MINOR_ALARMS         = 14,
        IPC_MINOR_HISTORY        = 15, /* past states and branches; an older store would read the current state */
        IPC_MINOR_UNDO           = 15,
        IPC_MINOR_HORIZON        = 16,
        IPC_MINOR_TYPED_REQUESTS = 16, /* an older store needs compat_0_3_downgrade() */
        IPC_MINOR_DATABASES      = 17, /* an older service would use the default database */
        IPC_MINOR_ACCESS         = 18, /* an older service would ignore rights and the access catalog */
        IPC_MINOR_DEMOTE         = 18,
        IPC_MINOR_ARCHIVES       = 18,
        IPC_MINOR_STRICT_UNDO    = 18, /* an older store would ignore the option */
        IPC_MINOR_NAMED_HORIZON  = 18, /* an older service would use the default database's horizon */
        IPC_MINOR_DATABASE_MARKS = 18, /* an older service would take all marks for the default database's */
        IPC_MINOR_NEW_DATABASES  = 19, /* an older gateway would take AccessState.only_new for all databases */
        IPC_MINOR_SINGLE_ARCHIVE = 20, /* an older store would export all databases */
        IPC_MINOR_HANDOVER       = 20,
        IPC_MINOR_UNDO_PREVIEW   = 20,
        IPC_MINOR_REPAIR         = 20,
};

#endif
