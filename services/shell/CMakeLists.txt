# rqsql: the shell.
include(GNUInstallDirs)

# The parts are a library so that unit tests can link them.
add_library(rq_shell_parts STATIC as_rqlite/as_rqlite.c as_rqlite/table.c core/copy_line.c core/copy_rows.c core/database_choice.c core/first_line.c core/answer_tree.c core/result_stream.c core/sql_context.c core/statements.c show/grid.c show/place.c show/plan.c show/records.c show/rows.c show/text.c show/value.c io/database_file.c io/history.c io/http.c io/http_quick.c io/mirror_state.c io/new_file.c io/page_file.c io/pager.c io/terminal.c
            advice.c connection.c commands.c commands_cluster.c commands_copy.c commands_data.c commands_database.c commands_import.c commands_output.c commands_psql.c commands_schema.c commands_sql.c document.c dump_script.c input.c moments.c node_sql.c options.c other_databases.c parameters.c profile.c row_group.c session.c
            fleet/fleet.c fleet/query.c fleet/retry.c fleet/selection.c io/progress.c io/text_file.c
            statement.c suggestion.c transaction.c words.c)
target_include_directories(rq_shell_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_shell_parts PUBLIC rq_base rq_config rq_error_code PRIVATE rq_database rq_http rq_llhttp PkgConfig::EDIT Threads::Threads)

add_executable(rqsql main.c)
target_link_libraries(rqsql PRIVATE rq_shell_parts)

# rqctl: the same parts, for an administrator's tasks.
add_executable(rqctl control/main.c control/access.c control/authority.c control/backup_all.c control/bench.c control/clock.c control/cluster_directory.c control/consistency.c control/copy_check.c control/credentials.c control/databases.c control/disk_use.c control/documents.c control/foreign_keys.c control/histogram.c control/history.c control/host.c control/install.c control/install_script.c control/load_access.c control/load_all.c control/member_settings.c control/mirror.c control/mirror_index.c control/new_cluster.c control/nodes.c control/passwords.c control/plot.c control/pod.c
               control/renewal.c control/renewal_files.c control/reply.c control/requests.c control/roles.c control/secure_cluster.c control/served_certificate.c control/ssh.c control/status.c control/undo.c control/undo_tables.c io/archive_file.c
               control/database_urls.c control/migrate.c control/migration_files.c control/migration_job.c control/migration_script.c control/offboarding.c control/owner_token.c control/usage.c)
target_link_libraries(rqctl PRIVATE rq_shell_parts rq_archive rq_database rq_gzip rq_proto rq_users rq_validity PkgConfig::OPENSSL PkgConfig::ZLIB Threads::Threads m)
install(TARGETS rqsql rqctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
