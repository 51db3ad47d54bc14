/* Waits for deadlines on both clocks, then prints the time from five functions: once in a thread, once in a fork. */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static sigset_t timer_signal;

static long long now_ns(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* Runs a statement that waits for `deadline`, which is 20 ms away, and checks that it did not return early. */
#define WAITS(clock, statement)                                         \
  {                                                                     \
    long long end_ns = now_ns(clock) + 20000000;                        \
    struct timespec deadline = {end_ns / 1000000000, end_ns % 1000000000}; \
    assert(statement);                                                  \
    assert(now_ns(clock) >= end_ns);                                    \
  }

static void *wait_for(void *semaphore) {
  sem_wait(semaphore);
  return NULL;
}

static void *run(void *unused) {
  alarm(600);
  clockid_t clocks[] = {CLOCK_REALTIME, CLOCK_MONOTONIC};
  for (int i = 0; i < 2; i++) {
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_condattr_t attributes;
    pthread_cond_t condition;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, clocks[i]);
    pthread_cond_init(&condition, &attributes);
    pthread_mutex_lock(&mutex);
    WAITS(clocks[i], pthread_cond_timedwait(&condition, &mutex, &deadline) == ETIMEDOUT);
    WAITS(clocks[i], clock_nanosleep(clocks[i], TIMER_ABSTIME, &deadline, NULL) == 0);
  }
  sem_t semaphore;
  sem_init(&semaphore, 0, 0);
  WAITS(CLOCK_REALTIME, sem_timedwait(&semaphore, &deadline) == -1 && errno == ETIMEDOUT);

  /* C++'s futures wait like this. */
  int word = 0;
  WAITS(CLOCK_REALTIME, syscall(SYS_futex, &word, FUTEX_WAIT_BITSET_PRIVATE | FUTEX_CLOCK_REALTIME, 0, &deadline, NULL, -1) == -1 &&
                            errno == ETIMEDOUT);

  long long expirations;
  int descriptor = timerfd_create(CLOCK_REALTIME, 0);
  WAITS(CLOCK_REALTIME, timerfd_settime(descriptor, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = deadline}, NULL) == 0 &&
                            read(descriptor, &expirations, 8) == 8);

  timer_t timer;
  timer_create(CLOCK_REALTIME, &(struct sigevent){.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1}, &timer);
  WAITS(CLOCK_REALTIME, timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){.it_value = deadline}, NULL) == 0 &&
                            sigwaitinfo(&timer_signal, NULL) == SIGUSR1);

#ifdef __GLIBC__
  pthread_t waiter;
  pthread_create(&waiter, NULL, wait_for, &semaphore);
  WAITS(CLOCK_REALTIME, pthread_clockjoin_np(waiter, NULL, CLOCK_REALTIME, &deadline) == ETIMEDOUT);
  sem_post(&semaphore);
  pthread_join(waiter, NULL);
#endif

  struct timeval of_day;
  struct timespec of_c11, of_kernel;
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &of_kernel);
  gettimeofday(&of_day, NULL);
  timespec_get(&of_c11, TIME_UTC);
  printf("%lld %ld %ld %ld %ld\n", now_ns(CLOCK_REALTIME) / 1000000000, time(NULL), of_day.tv_sec, of_c11.tv_sec, of_kernel.tv_sec);
  fflush(stdout);
  return unused;
}

int main(void) {
  sigaddset(&timer_signal, SIGUSR1);
  sigprocmask(SIG_BLOCK, &timer_signal, NULL);
  pthread_t thread;
  pthread_create(&thread, NULL, run, NULL);
  pthread_join(thread, NULL);
  if (fork() == 0) {
    run(NULL);
    return 0;
  }
  int status;
  wait(&status);
  return status != 0;
}
