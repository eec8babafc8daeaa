// Sets the timer slack of another thread of this process. The handler is C, because Go code cannot run on sysmon.

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// Go ignores real-time signals that nobody asked for, so one that arrives after the wait does no harm.
#define SLACK_SIGNAL (SIGRTMIN + 8)
#define SLACK_WAIT_MS 5000

static atomic_int slack_thread;
static atomic_ulong slack_ns;
static atomic_int slack_errno; // ETIMEDOUT until the handler has run

static void on_slack_signal(int sig) {
	int saved = errno;
	if (syscall(SYS_gettid) == slack_thread) {
		slack_errno = prctl(PR_SET_TIMERSLACK, (unsigned long)slack_ns, 0, 0, 0) == 0 ? 0 : errno;
	}
	errno = saved;
}

// Returns 0 or an errno. Calls must not overlap.
static int assay_set_timer_slack(pid_t thread, unsigned long ns) {
	slack_thread = thread;
	slack_ns = ns;
	slack_errno = ETIMEDOUT;

	// Go requires SA_ONSTACK of every handler.
	struct sigaction before, action = {.sa_handler = on_slack_signal, .sa_flags = SA_ONSTACK | SA_RESTART};
	sigfillset(&action.sa_mask);
	if (sigaction(SLACK_SIGNAL, &action, &before) != 0) {
		return errno;
	}
	if (syscall(SYS_tgkill, getpid(), thread, SLACK_SIGNAL) != 0) {
		slack_errno = errno;
	}
	for (int ms = 0; ms < SLACK_WAIT_MS && slack_errno == ETIMEDOUT; ms++) {
		usleep(1000);
	}
	sigaction(SLACK_SIGNAL, &before, NULL);
	return slack_errno;
}
