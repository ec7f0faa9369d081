/* Request methods. */
#ifndef RQ_HTTP_METHOD_H
#define RQ_HTTP_METHOD_H

/* Bits. METHOD_OTHER is every verb that has no meaning here. */
enum {
        METHOD_GET    = 1 << 0,
        METHOD_HEAD   = 1 << 1,
        METHOD_POST   = 1 << 2,
        METHOD_DELETE = 1 << 3,
        METHOD_OPTIONS = 1 << 4,
        METHOD_OTHER  = 1 << 5,
        METHOD_PUT    = 1 << 6,
        METHOD_ANY    = 0xff,
};

#endif
