/* Limits of a backup request, which the gateway reports and the store relies on. */
#ifndef RQ_BACKUP_LIMITS_H
#define RQ_BACKUP_LIMITS_H

enum { BACKUP_TABLES_MAX = 1000 }; /* names in the `tables` of a SQL dump */

#endif
