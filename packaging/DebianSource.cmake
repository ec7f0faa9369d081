# Downloads packages of any Debian suite from the mirror that this machine uses.

set(os_release /etc/os-release)

# Sets result to the repositories that serve this machine's Debian release. Some may belong to third parties, which use the same
# suite names. Empty on other systems, including Ubuntu.
function(debian_mirrors result)
  set(${result} "" PARENT_SCOPE)
  find_program(APT_GET apt-get)
  if(NOT APT_GET OR NOT EXISTS ${os_release})
    return()
  endif()
  file(STRINGS ${os_release} is_debian REGEX "^ID=\"?debian\"?$")
  if(NOT is_debian)
    return()
  endif()
  file(STRINGS ${os_release} codename REGEX "^VERSION_CODENAME=")
  string(REGEX REPLACE "^VERSION_CODENAME=\"?([a-z]*).*" "\\1" codename "${codename}")
  execute_process(COMMAND ${APT_GET} update --print-uris OUTPUT_VARIABLE uris ERROR_QUIET)
  set(pattern "'([^'\n]+)/dists/${codename}/InRelease'")
  string(REGEX MATCHALL "${pattern}" mirrors "${uris}")
  list(TRANSFORM mirrors REPLACE "${pattern}" "\\1")
  set(${result} "${mirrors}" PARENT_SCOPE)
endfunction()

# Sets result to a command that gets packages of a Debian suite, kind deb or deb-src, from the first mirror that has the suite.
# It uses its own apt state, and leaves the machine's unchanged. Empty if the machine has no Debian mirror.
function(debian_apt kind suite work result)
  set(${result} "" PARENT_SCOPE)
  debian_mirrors(mirrors)
  if(NOT mirrors)
    return()
  endif()
  set(signed "")
  if(EXISTS /usr/share/keyrings/debian-archive-keyring.gpg)
    set(signed " [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]")
  endif()
  file(MAKE_DIRECTORY ${work}/apt/lists/partial ${work}/apt/archives/partial ${work}/package)
  file(TOUCH ${work}/apt/status)
  set(apt ${APT_GET} -qq -o Dir::Etc::sourcelist=${work}/apt/sources.list -o Dir::Etc::sourceparts=/dev/null
      -o Dir::State=${work}/apt -o Dir::State::status=${work}/apt/status -o Dir::Cache=${work}/apt
      -o APT::Sandbox::User= -o Acquire::Languages=none -o Acquire::Retries=2 -o Acquire::http::Timeout=20
      -o Acquire::Check-Valid-Until=false) # the files are pinned by hash, so an outdated mirror is safe
  foreach(mirror IN LISTS mirrors)
    file(WRITE ${work}/apt/sources.list "${kind}${signed} ${mirror} ${suite} main\n")
    execute_process(COMMAND ${apt} --error-on=any update OUTPUT_QUIET ERROR_VARIABLE errors RESULT_VARIABLE code TIMEOUT 300)
    if(code EQUAL 0)
      break()
    endif()
    message(STATUS "apt-get update: ${errors}")
  endforeach()
  set(${result} "${apt}" PARENT_SCOPE)
endfunction()

# Downloads a binary package, or the upstream archive of a source package. kind: binary or source. Sets ret_archive or ret_problem.
function(debian_get kind package suite work ret_archive ret_problem)
  if(kind STREQUAL "source")
    debian_apt(deb-src ${suite} ${work} apt)
    set(command source --download-only)
    set(pattern *.orig.tar.[gx]z)
  else()
    debian_apt(deb ${suite} ${work} apt)
    set(command download)
    set(pattern *.deb)
  endif()
  if(NOT apt)
    set(${ret_problem} "this machine has no Debian mirror" PARENT_SCOPE)
    return()
  endif()
  execute_process(COMMAND ${apt} ${command} ${package} WORKING_DIRECTORY ${work}/package TIMEOUT 300
                  OUTPUT_QUIET ERROR_VARIABLE errors ERROR_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE code)
  file(GLOB archive ${work}/package/${package}_${pattern})
  set(problem "")
  if(NOT code EQUAL 0 OR NOT archive)
    set(problem "apt-get cannot download ${package}: ${errors}")
  endif()
  set(${ret_archive} "${archive}" PARENT_SCOPE)
  set(${ret_problem} "${problem}" PARENT_SCOPE)
endfunction()
