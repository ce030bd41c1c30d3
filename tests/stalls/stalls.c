// Delays some threads of a program, as a very busy machine does. stalls.sh preloads this library.
//
// Only a few threads are slow at a time. If all of them were slow, events would keep their usual order.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
  kPhase = 300000,         // microseconds for which a thread is slow or not
  kSlowOneIn = 6,          // phases
  kStallOneIn = 5,         // calls in a slow phase
  kLongestStall = 150000,  // microseconds
};

static void stall_sometimes(void) {
  static __thread unsigned seed;
  static __thread long long phase_end;
  static __thread int is_slow;
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  const long long now = time.tv_sec * 1000000LL + time.tv_nsec / 1000;
  if (seed == 0) seed = (unsigned)time.tv_nsec * 2654435761U + (unsigned)gettid();
  if (now > phase_end) {
    is_slow = rand_r(&seed) % kSlowOneIn == 0;
    phase_end = now + kPhase;
  }
  if (is_slow && rand_r(&seed) % kStallOneIn == 0) usleep((unsigned)rand_r(&seed) % kLongestStall);
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) {
  static __thread int (*unlock)(pthread_mutex_t*);
  const int error = errno;
  if (unlock == NULL) unlock = dlsym(RTLD_NEXT, "pthread_mutex_unlock");
  const int result = unlock(mutex);
  stall_sometimes();
  errno = error;
  return result;
}
