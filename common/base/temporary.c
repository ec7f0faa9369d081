#include "base/temporary.h"

#include <stdlib.h>
#include <unistd.h>

const char *rq_temporary_directory(void) {
        const char *chosen = getenv("TMPDIR"), *const usual[] = { "/var/tmp", getenv("RQ_DATA_DIR"), "/tmp" };
        if (chosen != NULL && chosen[0] != '\0')
                return chosen;
        for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++)
                if (usual[i] != NULL && access(usual[i], W_OK | X_OK) == 0)
                        return usual[i];
        return usual[0];
}
