/* Collects gcov's counters in pages of their own, for counters.c. */
SECTIONS {
        .gcov_counters (NOLOAD) : ALIGN(CONSTANT(MAXPAGESIZE)) {
                coverage_counters_begin = .;
                *(.bss.__gcov0.*)
                . = ALIGN(CONSTANT(MAXPAGESIZE));
                coverage_counters_end = .;
        }
} INSERT BEFORE .bss;
