// Tells TSan what an absl::Mutex does, which Debian's build of Abseil does not.
// The linker sends calls of Lock and Unlock through here (--wrap).
#include <sanitizer/tsan_interface.h>

void RealLock(void* mutex) asm("__real__ZN4absl7debian35Mutex4LockEv");
void RealUnlock(void* mutex) asm("__real__ZN4absl7debian35Mutex6UnlockEv");
void SeenLock(void* mutex) asm("__wrap__ZN4absl7debian35Mutex4LockEv");
void SeenUnlock(void* mutex) asm("__wrap__ZN4absl7debian35Mutex6UnlockEv");

void SeenLock(void* mutex) {
  RealLock(mutex);
  __tsan_acquire(mutex);
}

void SeenUnlock(void* mutex) {
  __tsan_release(mutex);
  RealUnlock(mutex);
}
