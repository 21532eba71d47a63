/* Shifts the wall clock of a server by the seconds in the file CLOCK_FILE. libfaketime does not work with jemalloc. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int gettimeofday(struct timeval *result, void *zone) {
  (void)zone;
  char text[16] = {0};
  int file = open(CLOCK_FILE, O_RDONLY);
  long shift = read(file, text, sizeof text - 1) > 0 ? atol(text) : 0;
  close(file);
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  result->tv_sec = now.tv_sec + shift;
  result->tv_usec = now.tv_nsec / 1000;
  return 0;
}
