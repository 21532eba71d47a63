/* Preloaded into a server. A file in its data directory makes its disk or its network slow. */
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>

enum { SLOW_READ_BYTES = 16384, SLOW_BYTES_PER_MICROSECOND = 4 };

/* While "slow-disk" exists, each sync takes two seconds. Plain writes stay fast, as in the page cache. */
int fsync(int file) {
    if (access("slow-disk", F_OK) == 0) {
        sleep(2);
    }
    return (int)syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    return fsync(file);
}

/* While "slow-link" exists, the server receives 4 MB per second. */
ssize_t read(int file, void *buffer, size_t size) {
    if (access("slow-link", F_OK) != 0) {
        return syscall(SYS_read, file, buffer, size);
    }

    ssize_t received = syscall(SYS_read, file, buffer, size < SLOW_READ_BYTES ? size : SLOW_READ_BYTES);
    if (received > 0) {
        usleep((useconds_t)(received / SLOW_BYTES_PER_MICROSECOND));
    }
    return received;
}
