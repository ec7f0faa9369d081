/* Refuses query parameters that a route would otherwise ignore. */
#ifndef RQ_GATEWAY_PARAM_CHECK_H
#define RQ_GATEWAY_PARAM_CHECK_H

#include "core/params.h"

/* taken: the route's parameters. False: problem is the text of a 400. It consists of printable ASCII, whatever the
 * client sent, and has no value of an unknown parameter, which may be a secret. */
bool params_check(const params *p, param_set taken, char problem[static PARAMS_PROBLEM_BYTES]);

#endif
