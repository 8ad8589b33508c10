// slow-file IMAGE MOUNT MICROSECONDS
//
// Shows IMAGE at the file MOUNT, and delays each read, write and flush. Requests overlap.
// The program returns when it has mounted, and serves in the background until the mount is gone.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int image;
static useconds_t latency;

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
  usleep(latency);
  return result_of(pread(image, bytes, count, at));
}

static int on_write(const char *path, const char *bytes, size_t count, off_t at,
                    struct fuse_file_info *file) {
  usleep(latency);
  return result_of(pwrite(image, bytes, count, at));
}

// The image need not survive the machine, so the real disk adds no time of its own.
static int on_fsync(const char *path, int is_data_only, struct fuse_file_info *file) {
  usleep(latency);
  return 0;
}

int main(int count, char **words) {
  if (count != 4) {
    fputs("usage: slow-file IMAGE MOUNT MICROSECONDS\n", stderr);
    return 2;
  }
  if ((image = open(words[1], O_RDWR)) < 0) {
    perror(words[1]);
    return 1;
  }
  latency = atoi(words[3]);
  struct fuse_operations operations = {
      .init = on_init, .getattr = on_getattr, .read = on_read, .write = on_write, .fsync = on_fsync};
  char *options[] = {words[0], "-o", "max_threads=64", words[2]};
  return fuse_main(4, options, &operations, NULL);
}
