# Run by the build: ARCHIVE from DIR/sqlite3.c by COMPILE, or from KEPT, where the object stays for other build folders.
# TRAINING: a program's source. What it did with a first object tells the compiler which ways through the source are used.
# LINK: what that program needs beside; EMULATOR: what runs it where it is for another machine.
cmake_minimum_required(VERSION 4.4)
file(LOCK ${KEPT}.lock TIMEOUT 3600) # two builds at once: the second waits instead of compiling too

function(run)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${DIR} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

# gcc does all this only after it has put in its counters. Without it the first object counts the same, and is ready in half the time.
set(hasty -g0 -fno-inline-functions-called-once -fno-gcse -fno-tree-pre -fno-code-hoisting -fno-schedule-insns2 -fno-cse-follow-jumps
    -fno-rerun-cse-after-loop -fno-tree-vectorize -fno-tree-loop-optimize -fno-tree-dominator-opts -fno-crossjumping -fno-dse -fno-expensive-optimizations
    -fno-ipa-cp -fno-ipa-icf --param inline-unit-growth=0 --param max-inline-insns-auto=0 -fno-peephole2 -fno-forward-propagate)

if(NOT EXISTS ${KEPT})
  if(TRAINING)
    file(REMOVE_RECURSE ${DIR}/training)
    file(MAKE_DIRECTORY ${DIR}/training)
    file(REMOVE ${DIR}/sqlite3.gcda)
    run(${COMPILE} ${hasty} -fprofile-generate -c sqlite3.c -o sqlite3.o)
    run(${COMPILE} -I. ${TRAINING} sqlite3.o ${LINK} -fprofile-generate -o training/run)
    run(${EMULATOR} ${DIR}/training/run training)
    file(REMOVE_RECURSE ${DIR}/training)
    # What the program didn't reach is compiled as without it, and not for the least size.
    list(APPEND COMPILE -fprofile-use -fprofile-partial-training)
  endif()
  run(${COMPILE} -c sqlite3.c -o sqlite3.o)
  file(COPY_FILE ${DIR}/sqlite3.o ${KEPT}.new)
  file(RENAME ${KEPT}.new ${KEPT})
endif()
file(COPY_FILE ${KEPT} ${DIR}/sqlite3.o)
file(REMOVE ${ARCHIVE})
run(${AR} qcsD ${ARCHIVE} sqlite3.o)
file(REMOVE ${KEPT}.lock)
