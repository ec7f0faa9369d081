#include "peer/peer_versions.h"

uint32_t peer_build_level(void) { return PEER_FEATURE_LEVEL; }
