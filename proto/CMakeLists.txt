# Messages between processes and in the log. Generated code is compiled with
# fewer warnings: it is not ours.
find_program(PROTOC_C protoc-c REQUIRED)
set(generated_sources)
foreach(name value log_entry consensus store backup changes catalog access repair)
  add_custom_command(
    OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb-c.h
    COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --c_out=${CMAKE_CURRENT_BINARY_DIR} ${name}.proto
    DEPENDS ${name}.proto value.proto changes.proto catalog.proto access.proto)
  list(APPEND generated_sources ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb-c.c)
endforeach()
set_source_files_properties(${generated_sources} PROPERTIES COMPILE_OPTIONS "-Wno-conversion;-Wno-shadow;-Wno-strict-prototypes")

# By itself, for rqsql, which needs no Protobuf.
add_library(rq_error_code STATIC error_code.c hints.c result_outline.c)
target_include_directories(rq_error_code PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_error_code PUBLIC rq_base)

add_library(rq_proto STATIC record.c request.c result.c compat_0_3.c digest_entry.c id_floor.c kept_answer.c left_out.c load_chunk.c outcome_marks.c session_notes.c arena.c ${generated_sources})
target_sources(rq_proto PRIVATE catalog.c catalog_entries.c catalog_events.c catalog_format.c catalog_names.c database_record.c index_jump.c mark_table.c size_limit.c rights.c)
target_sources(rq_proto PRIVATE access.c access_archive.c access_catalog.c access_delta.c access_draft.c access_operations.c access_own.c access_record.c access_text.c)
target_include_directories(rq_proto PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(rq_proto PUBLIC rq_base rq_error_code PkgConfig::PROTOBUF_C)

# What a service beside the database asks of its own node.
add_library(rq_node STATIC asking/node_requests.c)
target_link_libraries(rq_node PUBLIC rq_proto rq_dealer rq_loop)
