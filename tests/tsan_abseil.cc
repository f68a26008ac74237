// Tells TSan how an absl::Mutex and the reference count of an absl::Status
// order threads, which Debian's build of Abseil does not. The linker sends the
// calls through here (--wrap).
#include <sanitizer/tsan_interface.h>
#include <sched.h>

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

void RealUnref(void* status) asm(
    "__real__ZN4absl7debian36Status15UnrefNonInlinedEm");
void SeenUnref(void* status) asm(
    "__wrap__ZN4absl7debian36Status15UnrefNonInlinedEm");

// The count is lowered with acquire and release, and the last one frees. The
// lock makes that one step with telling TSan, which must not see the lock: it
// would order threads that share no status.
__attribute__((no_sanitize("thread"))) void SeenUnref(void* status) {
  static bool locked = false;
  while (__atomic_test_and_set(&locked, __ATOMIC_ACQUIRE)) sched_yield();
  __tsan_release(status);
  __tsan_acquire(status);
  RealUnref(status);
  __atomic_clear(&locked, __ATOMIC_RELEASE);
}
