// The functions of ONNX Runtime's C API that we call. OrtApi is a table of function pointers to which each version only
// appends, so a function keeps its index for ever. All handles are opaque, and a status of NULL means success.

#include <stddef.h>
#include <stdint.h>

// Each entry is a function's name, its index in OrtApi, its result, its parameters, and its arguments.
#define ASSAY_ORT_SLOTS(SLOT) \
	SLOT(GetErrorMessage, 2, const char *, (void *a), (a)) \
	SLOT(ReleaseStatus, 93, void, (void *a), (a)) \
	SLOT(Session_GetEpGraphAssignmentInfo, 407, void *, (void *a, void ***b, size_t *c), (a, b, c)) \
	SLOT(EpAssignedSubgraph_GetEpName, 408, void *, (void *a, char **b), (a, b)) \
	SLOT(EpAssignedSubgraph_GetNodes, 409, void *, (void *a, void ***b, size_t *c), (a, b, c)) \
	SLOT(EpAssignedNode_GetName, 410, void *, (void *a, char **b), (a, b)) \
	SLOT(EpAssignedNode_GetOperatorType, 412, void *, (void *a, char **b), (a, b))

// Go cannot call a function pointer, so NAME is called through assay_ort_NAME.
#define ASSAY_ORT_SPREAD(...) __VA_ARGS__
#define ASSAY_ORT_CALL(name, index, result, parameters, arguments) \
	static inline result assay_ort_##name(void **api, ASSAY_ORT_SPREAD parameters) { \
		return ((result (*) parameters)api[index]) arguments; \
	}
ASSAY_ORT_SLOTS(ASSAY_ORT_CALL)
