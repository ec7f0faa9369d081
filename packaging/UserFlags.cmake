# Makes the user's CFLAGS (CMAKE_C_FLAGS) win over our defaults. Sets user_flags, and fortify to our definition unless they have their own.
separate_arguments(user_flags UNIX_COMMAND "${CMAKE_C_FLAGS}")

if(CMAKE_C_FLAGS MATCHES "(^| )(-Ofast|-ffast-math|-funsafe-math-optimizations|-ffinite-math-only|-fassociative-math|-freciprocal-math|-fno-signed-zeros)( |$)")
  message(FATAL_ERROR "${CMAKE_MATCH_2} changes floating-point results, so replicas could diverge. Remove it from CFLAGS and CMAKE_C_FLAGS.")
endif()

# CMake puts the flags of the build type last.
if(CMAKE_C_FLAGS MATCHES "(^| )-O")
  string(TOUPPER CMAKE_C_FLAGS_${CMAKE_BUILD_TYPE} type_flags)
  string(REGEX REPLACE "(^| )-O[^ ]*" "" ${type_flags} "${${type_flags}}")
endif()

set(fortify _FORTIFY_SOURCE=2)
if(CMAKE_C_FLAGS MATCHES "_FORTIFY_SOURCE")
  set(fortify "")
endif()
