// The part of OpenVINO's C API that we use, as its headers openvino/c/ov_*.h declare it in version 2026.5.
// All handles are opaque, and a status of 0 means success.

#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

typedef struct { char **names; size_t n; } ov_devices;
typedef struct { const char *build, *description; } ov_version;
typedef struct { const char *key, *value; } ov_property;
typedef struct { int64_t rank, *dims; } ov_shape;
typedef struct { int64_t min, max; } ov_dimension;
typedef struct { ov_dimension rank, *dims; } ov_partial_shape;

// Each entry is a function's name, its parameters, and its arguments.
#define OV_FUNCTIONS(WITH_STATUS, WITHOUT) \
	WITH_STATUS(get_openvino_version, (ov_version *a), (a)) \
	WITH_STATUS(core_create, (void **a), (a)) \
	WITH_STATUS(core_get_available_devices, (void *a, ov_devices *b), (a, b)) \
	WITH_STATUS(core_get_property, (void *a, const char *b, const char *c, char **d), (a, b, c, d)) \
	WITH_STATUS(core_read_model_from_memory_buffer, (void *a, void *b, size_t c, void *d, void **e), (a, b, c, d, e)) \
	WITH_STATUS(core_compile_model_props, (void *a, void *b, const char *c, size_t d, ov_property *e, void **f), \
		(a, b, c, d, e, f)) \
	WITH_STATUS(model_reshape, (void *a, char **b, ov_partial_shape *c, size_t d), (a, b, c, d)) \
	WITH_STATUS(compiled_model_output_by_name, (void *a, const char *b, void **c), (a, b, c)) \
	WITH_STATUS(compiled_model_create_infer_request, (void *a, void **b), (a, b)) \
	WITH_STATUS(const_port_get_shape, (void *a, ov_shape *b), (a, b)) \
	WITH_STATUS(infer_request_set_tensor, (void *a, const char *b, void *c), (a, b, c)) \
	WITH_STATUS(infer_request_get_tensor, (void *a, const char *b, void **c), (a, b, c)) \
	WITH_STATUS(infer_request_infer, (void *a), (a)) \
	WITH_STATUS(tensor_create_from_host_ptr, (int a, ov_shape b, void *c, void **d), (a, b, c, d)) \
	WITH_STATUS(tensor_get_shape, (void *a, ov_shape *b), (a, b)) \
	WITH_STATUS(tensor_get_element_type, (void *a, int *b), (a, b)) \
	WITH_STATUS(tensor_data, (void *a, void **b), (a, b)) \
	WITHOUT(shape_free, (ov_shape *a), (a)) \
	WITHOUT(version_free, (ov_version *a), (a)) \
	WITHOUT(available_devices_free, (ov_devices *a), (a)) \
	WITHOUT(model_free, (void *a), (a)) \
	WITHOUT(compiled_model_free, (void *a), (a)) \
	WITHOUT(output_const_port_free, (void *a), (a)) \
	WITHOUT(infer_request_free, (void *a), (a)) \
	WITHOUT(tensor_free, (void *a), (a)) \
	WITHOUT(free, (char *a), (a))

// assay_ov holds the addresses of a loaded library's functions.
typedef struct {
#define OV_FIELD(name, parameters, arguments) void *name;
	OV_FUNCTIONS(OV_FIELD, OV_FIELD)
	char *(*last_error)(void);
} assay_ov;

// Go cannot call a function pointer, so ov_NAME is called through assay_ov_NAME.
#define OV_SPREAD(...) __VA_ARGS__
#define OV_CALL(name, parameters, arguments) \
	static inline int assay_ov_##name(assay_ov *ov, OV_SPREAD parameters) { return ((int (*) parameters)ov->name) arguments; }
#define OV_CALL_VOID(name, parameters, arguments) \
	static inline void assay_ov_##name(assay_ov *ov, OV_SPREAD parameters) { ((void (*) parameters)ov->name) arguments; }
OV_FUNCTIONS(OV_CALL, OV_CALL_VOID)

static inline char *assay_ov_last_error(assay_ov *ov) { return ov->last_error(); }

// assay_ov_load loads the library for good. It returns NULL, or why not, which the caller frees.
static inline char *assay_ov_load(const char *path, assay_ov *ov) {
	void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
	if (!library) return strdup(dlerror());
#define OV_FIND(name, parameters, arguments) if (!(ov->name = dlsym(library, "ov_" #name))) return strdup(dlerror());
	OV_FUNCTIONS(OV_FIND, OV_FIND)
	ov->last_error = dlsym(library, "ov_get_last_err_msg");
	return ov->last_error ? NULL : strdup(dlerror());
}

// assay_heap_bytes returns how much of the C heap is in use, or 0 if that is unknown.
static inline size_t assay_heap_bytes(void) {
#ifdef __GLIBC__
	struct mallinfo2 heap = mallinfo2();
	return heap.uordblks + heap.hblkhd;
#else
	return 0;
#endif
}

typedef struct { stack_t stack; sigset_t mask; } assay_signals;

// assay_save_signals saves the thread's signal stack, and blocks the signals that other threads can take.
static inline void assay_save_signals(assay_signals *saved) {
	sigset_t blocked;
	sigfillset(&blocked);
	int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};
	for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) sigdelset(&blocked, faults[i]);
	pthread_sigmask(SIG_BLOCK, &blocked, &saved->mask);
	sigaltstack(NULL, &saved->stack);
}

static inline void assay_restore_signals(const assay_signals *saved) {
	sigaltstack(&saved->stack, NULL);
	pthread_sigmask(SIG_SETMASK, &saved->mask, NULL);
}
