/* Warns about an advertised address that cannot lead to the address that a service listens on. */
#ifndef RQ_SERVICE_ADVERTISED_H
#define RQ_SERVICE_ADVERTISED_H

/* Logs the finding of rq_address_misses_family(), if there is one. A name is resolved on a thread that ends by itself,
 * so slow DNS delays neither the start nor the exit. The arguments are copied. */
void rq_advertised_check(const char *kind, const char *listened, const char *advertised);

#endif
