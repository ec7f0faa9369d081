# Read by cpack -D RQ_PACKAGE=proxy: what differs from the settings of rq-server in Packages.cmake.
set(CPACK_PACKAGE_NAME rq-proxy)
set(CPACK_PACKAGE_FILE_NAME rq-proxy-${CPACK_PACKAGE_VERSION})
list(TRANSFORM CPACK_INSTALL_CMAKE_PROJECTS REPLACE "^Unspecified$" proxy)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "failover proxy for the replicated SQLite database rq")
set(CPACK_PACKAGE_DESCRIPTION
    "rq-proxy gives an application one address for an rq cluster. When a node fails,\nit repeats requests on another node, without applying a write twice. Install it\non the application's machine. It contains no database node.")

set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "${CPACK_PACKAGE_DESCRIPTION}")
set(CPACK_DEBIAN_PACKAGE_SOURCE rq-server)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "libc6 (>= 2.34), libssl3 (>= 3.0.0), zlib1g (>= 1:1.2.11), libsystemd0, systemd | systemd-standalone-sysusers")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/postinst ${CMAKE_CURRENT_LIST_DIR}/prerm ${CMAKE_CURRENT_LIST_DIR}/postrm)

set(CPACK_RPM_PACKAGE_SUMMARY "Failover proxy for the replicated SQLite database rq")
set(CPACK_RPM_PACKAGE_DESCRIPTION "${CPACK_PACKAGE_DESCRIPTION}")
set(CPACK_RPM_PACKAGE_REQUIRES systemd)
set(CPACK_RPM_PRE_INSTALL_SCRIPT_FILE "")
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${CMAKE_CURRENT_LIST_DIR}/postinst)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${CMAKE_CURRENT_LIST_DIR}/prerm)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${CMAKE_CURRENT_LIST_DIR}/postrm)
set(CPACK_RPM_USER_FILELIST "")
