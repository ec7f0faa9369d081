# The target rq_math: musl's exp(), sin() and so on, which return the same bits on every CPU (common/math/functions.h).
source_prepare(musl musl)
set(math_sources "")
foreach(name acos acosh asin asinh atan atan2 atanh cos cosh exp expm1 log log10 log1p log2 pow scalbn sin sinh tan tanh
        exp_data log_data log2_data pow_data __cos __sin __tan __rem_pio2 __rem_pio2_large __expo2
        __math_divzero __math_invalid __math_oflow __math_uflow __math_xflow)
  list(APPEND math_sources ${musl}/src/math/${name}.c)
endforeach()
add_library(rq_math STATIC ${math_sources})
# No fused multiply-add, whatever the flags of the build say; and no sanitizer in source that isn't ours.
target_compile_options(rq_math PRIVATE -w -O2 -fno-fast-math -ffp-contract=off -fno-math-errno -fno-sanitize=all -U__FP_FAST_FMA -Dhidden=
                       -iquote${musl}/src/internal -iquote${musl}/arch/generic)
target_include_directories(rq_math PRIVATE ${CMAKE_SOURCE_DIR}/common/math/musl)
target_include_directories(rq_math PUBLIC ${CMAKE_SOURCE_DIR}/common)
# Link-time optimisation would inline it into code that is compiled with other floating-point options.
set_target_properties(rq_math PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
