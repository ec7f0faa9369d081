#include "time/backup_times.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "time/restore_time.h"

enum { FILE_BYTES = LAST_BACKUPS_BYTES + 4 };

static int open_file(const char *directory, int flags) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/times", directory);
        return open(path, flags | O_CLOEXEC, 0600);
}

last_backups backup_times_read(const char *directory) {
        uint8_t bytes[FILE_BYTES];
        RQ_CLEANUP(rq_closep) int fd = open_file(directory, O_RDONLY);
        if (fd < 0 || rq_read_whole(fd, bytes, sizeof bytes) < 0 ||
            rq_get_u32(bytes + LAST_BACKUPS_BYTES) != rq_crc32c(0, bytes, LAST_BACKUPS_BYTES))
                return (last_backups) {0};
        return last_backups_decode(bytes);
}

void backup_times_write(const char *directory, last_backups times) {
        uint8_t bytes[FILE_BYTES];
        RQ_CLEANUP(rq_closep) int fd = open_file(directory, O_WRONLY | O_CREAT);
        last_backups_encode(times, bytes);
        rq_put_u32(bytes + LAST_BACKUPS_BYTES, rq_crc32c(0, bytes, LAST_BACKUPS_BYTES));
        if (fd >= 0)
                (void) rq_write_whole(fd, rq_bytes_of(bytes, sizeof bytes));
}

void backup_times_put_status(last_backups times, json_t *to) {
        char text[UTC_TEXT_BYTES];
        if (times.made_us != 0)
                (void) json_object_set_new(to, "last_backup_time", json_string(utc_text(times.made_us, text)));
        if (times.verified_us != 0)
                (void) json_object_set_new(to, "last_verification_time",
                                           json_string(utc_text(times.verified_us, text)));
}
