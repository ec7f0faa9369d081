#include "access_text.h"

#include "access_items.h"

bool access_role_reaches(const Rq__AccessRole *role, uint64_t database) {
        if (role == NULL)
                return false;
        const size_t at = access_first_grant(role, database);
        return at < role->n_grants && role->grants[at]->database == database;
}

rq_err access_text_roles(const Rq__AccessCatalog *c, uint64_t database, rq_buf *text) {
        const size_t start = text->size;
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && c != NULL && i < c->n_roles; i++)
                if (access_role_reaches(c->roles[i], database))
                        r = rq_buf_printf(text, "%s%s", text->size > start ? ", " : "", c->roles[i]->name);
        return r;
}

rq_err access_text_grant(unsigned privileges, const char *table, const char *database, rq_buf *text) {
        const size_t start = text->size;
        rq_err r = RQ_OK;
        for (unsigned bit = 1; r >= 0 && bit <= PRIVILEGES_OF_DATABASE; bit <<= 1U)
                if ((privileges & bit) != 0)
                        r = rq_buf_printf(text, "%s%s", text->size > start ? ", " : "", privilege_name(bit));
        if (r >= 0 && table[0] != '\0')
                r = rq_buf_printf(text, " on the table \"%s\" of", table);
        return r < 0 ? r : rq_buf_printf(text, "%s the database \"%s\"", table[0] != '\0' ? "" : " on", database);
}
