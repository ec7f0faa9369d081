/* The <math.h> of musl's sources: our own names, and the operations that IEEE 754 defines to
 * the last bit. */
#ifndef RQ_MATH_MUSL_MATH_H
#define RQ_MATH_MUSL_MATH_H

#include "../names.h"

#define expm1   rq_math_expm1
#define log1p   rq_math_log1p
#define scalbn  rq_math_scalbn

#define fabs    __builtin_fabs
#define floor   __builtin_floor
#define sqrt    __builtin_sqrt
#define isnan   __builtin_isnan

#define INFINITY __builtin_inff()
#define NAN      __builtin_nanf("")

typedef double double_t;

double expm1(double x);
double log1p(double x);
double scalbn(double x, int n);

#endif
