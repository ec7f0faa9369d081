/* Describes rights for the operator. No I/O. */
#ifndef RQ_PROTO_ACCESS_TEXT_H
#define RQ_PROTO_ACCESS_TEXT_H

#include "access.h"

/* Whether the role has any grant in the database. role may be NULL. */
bool access_role_reaches(const Rq__AccessRole *role, uint64_t database);

/* Appends the names of the roles that have a grant in the database, with commas. c may be NULL. Errors: RQ_ENOMEM. */
rq_err access_text_roles(const Rq__AccessCatalog *c, uint64_t database, rq_buf *text);

/* Appends "select, insert on the table "t" of the database "shop"". Errors: RQ_ENOMEM. */
rq_err access_text_grant(unsigned privileges, const char *table, const char *database, rq_buf *text);

#endif
