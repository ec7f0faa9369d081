# The target rq_llhttp: the HTTP parser, as a static library (docs/decisions/0002).
source_prepare(llhttp llhttp)
# Warnings are upstream's business. AddressSanitizer stays on, because it checks the buffers that we pass.
add_library(rq_llhttp STATIC ${llhttp}/src/api.c ${llhttp}/src/http.c ${llhttp}/src/llhttp.c)
target_compile_options(rq_llhttp PRIVATE -w $<$<NOT:$<CONFIG:Debug,Quick>>:-O2> -fno-sanitize=undefined)
target_include_directories(rq_llhttp SYSTEM PUBLIC ${llhttp}/include)
