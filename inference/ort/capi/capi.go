// Package capi calls the functions of ONNX Runtime's C API that the Go binding lacks. They work on sessions that the
// binding has created.
package capi

/*
#include <dlfcn.h>
#include <stdlib.h>
#include "slots.h"

// assay_ort_api returns the table of a library that is already loaded, or NULL.
static void **assay_ort_api(const char *path, uint32_t version) {
	void *library = dlopen(path, RTLD_LAZY | RTLD_NOLOAD);
	// The first member of OrtApiBase is the function GetApi.
	void **(*const *(*base)(void))(uint32_t) = library ? dlsym(library, "OrtGetApiBase") : NULL;
	return base ? (*base())(version) : NULL;
}
*/
import "C"

import (
	"errors"
	"fmt"
	"reflect"
	"unsafe"

	onnx "github.com/yalue/onnxruntime_go"
)

// version is the first version of the C API that has all functions in slots.h.
const version = 24

// API is the table of functions of a loaded ONNX Runtime.
type API struct{ table *unsafe.Pointer }

// Load returns the API of the library at path, which must have been loaded already.
func Load(path string) (API, error) {
	c := C.CString(path)
	defer C.free(unsafe.Pointer(c))
	table := C.assay_ort_api(c, version)
	if table == nil {
		return API{}, fmt.Errorf("%s is not loaded, or lacks version %d of the C API", path, version)
	}
	return API{table}, nil
}

// check turns an OrtStatus into an error, and frees the status.
func (a API) check(status unsafe.Pointer) error {
	if status == nil {
		return nil
	}
	defer C.assay_ort_ReleaseStatus(a.table, status)
	return errors.New(C.GoString(C.assay_ort_GetErrorMessage(a.table, status)))
}

// Session is the OrtSession inside a session of the binding. It is valid until that session is destroyed.
type Session struct {
	api    API
	handle unsafe.Pointer
}

// Session finds the OrtSession by reflection, because the binding does not export it.
func (a API) Session(s *onnx.DynamicAdvancedSession) (Session, error) {
	v := reflect.ValueOf(s)
	for _, field := range []string{"s", "ortSession"} {
		if v = v.Elem().FieldByName(field); v.Kind() != reflect.Pointer || v.IsNil() {
			return Session{}, fmt.Errorf("the Go binding's session has no field %s that is set", field)
		}
	}
	return Session{api: a, handle: v.UnsafePointer()}, nil
}
