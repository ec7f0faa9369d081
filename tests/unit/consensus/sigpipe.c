/* Linked into every test of consensus. libevent writes to peers without MSG_NOSIGNAL, so the code under test relies on
 * SIGPIPE being ignored, as common/service/service.c does for the real service. */
#include <signal.h>

__attribute__((constructor)) static void ignore_sigpipe(void) { (void) signal(SIGPIPE, SIG_IGN); }
