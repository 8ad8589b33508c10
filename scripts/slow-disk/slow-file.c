// slow-file IMAGE MOUNT MICROSECONDS FLUSH_MICROSECONDS READS READ_BYTES WRITTEN_BYTES
//
// Shows IMAGE at the file MOUNT, and delays each read, write and flush. Requests overlap. They
// also keep to the last three arguments, which are rates per second and may be "Infinity".
// The program returns when it has mounted, and serves in the background until the mount is gone.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

// Cloud volumes count a larger request as several.
#define REQUEST_BYTES (256 * 1024)
// After a pause, the allowance of this time can be used at once.
#define BURST_SECONDS 0.02

struct rate {
  double per_second;
  // The time until which its allowance is spent.
  double spent_until;
};

static int image;
static useconds_t latency, flush_latency;
static struct rate reads, read_bytes, written_bytes;
static pthread_mutex_t rates_lock = PTHREAD_MUTEX_INITIALIZER;

static double larger(double left, double right) { return left > right ? left : right; }

// Returns the seconds from now until the rate allows the amount.
static double spend(struct rate *rate, double amount, double now) {
  rate->spent_until = larger(rate->spent_until, now - BURST_SECONDS) + amount / rate->per_second;
  return rate->spent_until - now;
}

static useconds_t wait_of(size_t count, bool is_read) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  double now = time.tv_sec + time.tv_nsec / 1e9;
  size_t requests = (count + REQUEST_BYTES - 1) / REQUEST_BYTES;
  pthread_mutex_lock(&rates_lock);
  double seconds = is_read ? larger(spend(&reads, requests, now), spend(&read_bytes, count, now))
                           : spend(&written_bytes, count, now);
  pthread_mutex_unlock(&rates_lock);
  return larger(seconds * 1e6, latency);
}

static int result_of(ssize_t returned) { return returned < 0 ? -errno : returned; }

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  // By default, the kernel keeps only 12 requests in flight.
  connection->max_background = connection->congestion_threshold = 128;
  return NULL;
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file) {
  return result_of(fstat(image, status));
}

static int on_read(const char *path, char *bytes, size_t count, off_t at,
                   struct fuse_file_info *file) {
  usleep(wait_of(count, true));
  return result_of(pread(image, bytes, count, at));
}

static int on_write(const char *path, const char *bytes, size_t count, off_t at,
                    struct fuse_file_info *file) {
  usleep(wait_of(count, false));
  return result_of(pwrite(image, bytes, count, at));
}

// The image need not survive the machine, so the real disk adds no time of its own.
static int on_fsync(const char *path, int is_data_only, struct fuse_file_info *file) {
  if (flush_latency > 0) usleep(flush_latency);
  return 0;
}

int main(int count, char **words) {
  if (count != 8) {
    fputs("usage: slow-file IMAGE MOUNT MICROS FLUSH_MICROS READS READ_BYTES WRITTEN_BYTES\n",
          stderr);
    return 2;
  }
  if ((image = open(words[1], O_RDWR)) < 0) {
    perror(words[1]);
    return 1;
  }
  latency = atoi(words[3]);
  flush_latency = atoi(words[4]);
  reads.per_second = atof(words[5]);
  read_bytes.per_second = atof(words[6]);
  written_bytes.per_second = atof(words[7]);
  struct fuse_operations operations = {
      .init = on_init, .getattr = on_getattr, .read = on_read, .write = on_write, .fsync = on_fsync};
  char *options[] = {words[0], "-o", "max_threads=64", words[2]};
  return fuse_main(4, options, &operations, NULL);
}
