package code

import (
	"reflect"

	"github.com/ebitengine/purego"
)

// bind loads the library and fills z.
func bind(path string, z *zxing) error {
	handle, err := purego.Dlopen(path, purego.RTLD_NOW)
	if err != nil {
		return err
	}
	for field, value := range reflect.ValueOf(z).Elem().Fields() {
		symbol, err := purego.Dlsym(handle, field.Tag.Get("c"))
		if err != nil {
			return err
		}
		purego.RegisterFunc(value.Addr().Interface(), symbol)
	}
	return nil
}
