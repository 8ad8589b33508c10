// Preloaded into a broker: its flushes hang while the file STALL_MARK exists. A stalled device would
// also hold reads and the journal, and so freeze the process at a random time.
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int after_stall(long call, int descriptor) {
  while (access(getenv("STALL_MARK"), F_OK) == 0) usleep(20000);
  return syscall(call, descriptor);
}

int fsync(int descriptor) { return after_stall(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return after_stall(SYS_fdatasync, descriptor); }
