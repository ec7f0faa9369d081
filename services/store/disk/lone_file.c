#include "disk/lone_file.h"

int lone_file_ignore(sqlite3_file *file, int how) {
        (void) file;
        (void) how;
        return SQLITE_OK;
}

int lone_file_check_reserved(sqlite3_file *file, int *ret_reserved) {
        (void) file;
        *ret_reserved = 0;
        return SQLITE_OK;
}

int lone_file_control(sqlite3_file *file, int op, void *argument) {
        (void) file;
        (void) op;
        (void) argument;
        return SQLITE_NOTFOUND;
}

int lone_file_sector_size(sqlite3_file *file) {
        (void) file;
        return 4096;
}

int lone_file_characteristics(sqlite3_file *file) {
        (void) file;
        return SQLITE_IOCAP_POWERSAFE_OVERWRITE;
}
