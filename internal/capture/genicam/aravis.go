package genicam

import (
	"errors"
	"fmt"
	"sync"
	"unsafe"
)

// Devices, Features and Open return these errors. For an invalid setting, the error wraps inspection.ErrInvalid
// instead.
var (
	ErrNoAravis = errors.New("the Aravis library is not available")
	ErrAway     = errors.New("the camera does not answer")
	ErrBusy     = errors.New("another program controls the camera")
)

// object is a pointer to a GObject; 0 is NULL.
type object = uintptr

// gError is GLib's GError.
type gError struct {
	domain  uint32
	code    int32
	message *byte
}

// gList is GLib's GSList of strings.
type gList struct {
	data *byte
	next *gList
}

// gNodeList is GLib's GSList of GenICam nodes.
type gNodeList struct {
	data object
	next *gNodeList
}

// arv contains the C functions of the Aravis camera library and of GLib. loadAravis fills it in, once per process. The
// C type gboolean is declared as int32.
var arv struct {
	Unref       func(object)                          `c:"g_object_unref"`
	Free        func(unsafe.Pointer)                  `c:"g_free"`
	FreeError   func(*gError)                         `c:"g_error_free"`
	SetProperty func(object, string, uint32, uintptr) `c:"g_object_set"`
	TypeByName  func(string) uintptr                  `c:"g_type_from_name"`
	IsA         func(object, uintptr) int32           `c:"g_type_check_instance_is_a"`
	NewAddress  func(string) object                   `c:"g_inet_address_new_from_string"`

	Discover       func()              `c:"arv_update_device_list"`
	DeviceCount    func() uint32       `c:"arv_get_n_devices"`
	DeviceID       func(uint32) string `c:"arv_get_device_id"`
	DeviceMAC      func(uint32) string `c:"arv_get_device_physical_id"`
	DeviceAddress  func(uint32) string `c:"arv_get_device_address"`
	DeviceVendor   func(uint32) string `c:"arv_get_device_vendor"`
	DeviceModel    func(uint32) string `c:"arv_get_device_model"`
	DeviceSerial   func(uint32) string `c:"arv_get_device_serial_nbr"`
	DeviceProtocol func(uint32) string `c:"arv_get_device_protocol"`

	DeviceErrors  func() uint32                                   `c:"arv_device_error_quark"`
	OpenDevice    func(string, **gError) object                   `c:"arv_open_device"`
	OpenGigE      func(object, object, **gError) object           `c:"arv_gv_device_new"`
	IsController  func(object) int32                              `c:"arv_gv_device_is_controller"`
	TickRate      func(object, **gError) uint64                   `c:"arv_gv_device_get_timestamp_tick_frequency"`
	StreamOptions func(object, int32)                             `c:"arv_gv_device_set_stream_options"`
	ReadRegister  func(object, uint64, *uint32, **gError) int32   `c:"arv_device_read_register"`
	WriteRegister func(object, uint64, uint32, **gError) int32    `c:"arv_device_write_register"`
	NodeMap       func(object) object                             `c:"arv_device_get_genicam"`
	XML           func(object, *uintptr) uintptr                  `c:"arv_device_get_genicam_xml"`
	NewStream     func(object, uintptr, uintptr, **gError) object `c:"arv_device_create_stream"`

	NewNodeMap   func(object, uintptr, uintptr) object  `c:"arv_gc_new"`
	AttachBuffer func(object, object)                   `c:"arv_gc_set_buffer"`
	Node         func(object, string) object            `c:"arv_gc_get_node"`
	Children     func(object) *gList                    `c:"arv_gc_category_get_features"`
	Selected     func(object) *gNodeList                `c:"arv_gc_selector_get_selected_features"`
	Name         func(object) string                    `c:"arv_gc_feature_node_get_name"`
	Implemented  func(object, **gError) int32           `c:"arv_gc_feature_node_is_implemented"`
	Available    func(object, **gError) int32           `c:"arv_gc_feature_node_is_available"`
	Locked       func(object, **gError) int32           `c:"arv_gc_feature_node_is_locked"`
	Access       func(object) int32                     `c:"arv_gc_feature_node_get_actual_access_mode"`
	Text         func(object, **gError) string          `c:"arv_gc_feature_node_get_value_as_string"`
	SetText      func(object, string, **gError)         `c:"arv_gc_feature_node_set_value_from_string"`
	Execute      func(object, **gError)                 `c:"arv_gc_command_execute"`
	Entries      func(object, *uint32, **gError) **byte `c:"arv_gc_enumeration_dup_available_string_values"`
	Int          func(object, **gError) int64           `c:"arv_gc_integer_get_value"`
	SetInt       func(object, int64, **gError)          `c:"arv_gc_integer_set_value"`
	IntMin       func(object, **gError) int64           `c:"arv_gc_integer_get_min"`
	IntMax       func(object, **gError) int64           `c:"arv_gc_integer_get_max"`
	IntStep      func(object, **gError) int64           `c:"arv_gc_integer_get_inc"`
	IntUnit      func(object) string                    `c:"arv_gc_integer_get_unit"`
	Float        func(object, **gError) float64         `c:"arv_gc_float_get_value"`
	FloatMin     func(object, **gError) float64         `c:"arv_gc_float_get_min"`
	FloatMax     func(object, **gError) float64         `c:"arv_gc_float_get_max"`
	FloatStep    func(object, **gError) float64         `c:"arv_gc_float_get_inc"`
	FloatUnit    func(object) string                    `c:"arv_gc_float_get_unit"`

	FirstChild  func(object) object          `c:"arv_dom_node_get_first_child"`
	NextSibling func(object) object          `c:"arv_dom_node_get_next_sibling"`
	Tag         func(object) string          `c:"arv_dom_node_get_node_name"`
	Linked      func(object) object          `c:"arv_gc_property_node_get_linked_node"`
	PropertyInt func(object, **gError) int64 `c:"arv_gc_property_node_get_int64"`

	Push       func(object, object)        `c:"arv_stream_push_buffer"`
	Pop        func(object, uint64) object `c:"arv_stream_timeout_pop_buffer"`
	Counter    func(object, string) uint64 `c:"arv_stream_get_info_uint64_by_name"`
	StreamPort func(object) uint16         `c:"arv_gv_stream_get_port"`

	NewBuffer   func(uintptr) object                         `c:"arv_buffer_new_allocate"`
	Status      func(object) int32                           `c:"arv_buffer_get_status"`
	PayloadType func(object) int32                           `c:"arv_buffer_get_payload_type"`
	FrameID     func(object) uint64                          `c:"arv_buffer_get_frame_id"`
	SetFrameID  func(object, uint64)                         `c:"arv_buffer_set_frame_id"`
	CameraTime  func(object) int64                           `c:"arv_buffer_get_timestamp"`
	ArrivalTime func(object) int64                           `c:"arv_buffer_get_system_timestamp"`
	Data        func(object, *uintptr) *byte                 `c:"arv_buffer_get_data"`
	HasChunks   func(object) int32                           `c:"arv_buffer_has_chunks"`
	PixelFormat func(object) uint32                          `c:"arv_buffer_get_image_pixel_format"`
	Region      func(object, *int32, *int32, *int32, *int32) `c:"arv_buffer_get_image_region"`
	Padding     func(object, *int32, *int32)                 `c:"arv_buffer_get_image_padding"`
}

// Values of Aravis' enumerations.
const (
	statusSuccess        = 0
	payloadImage         = 1
	payloadExtendedChunk = 5
	accessReadOnly       = 0
	accessWriteOnly      = 1
	errorNotConnected    = 2
	errorTransfer        = 4
	errorTimeout         = 5
	packetSocketDisabled = 1
	resendNever          = 0
)

var loadAravis = sync.OnceValue(func() error { return bind("libaravis-0.8.so.0") })

// try calls a C function and converts its GError to a Go error. If the connection to the camera is broken, the error
// wraps ErrAway.
func try(call func(**gError)) error {
	var e *gError
	if call(&e); e == nil {
		return nil
	}
	defer arv.FreeError(e)
	linkFailed := e.code == errorTimeout || e.code == errorNotConnected || e.code == errorTransfer
	if e.domain == arv.DeviceErrors() && linkFailed {
		return awayError(goString(e.message))
	}
	return errors.New(goString(e.message))
}

// get calls a C getter function on the object o, and converts any GError to a Go error.
func get[T any](getter func(object, **gError) T, o object) (value T, err error) {
	err = try(func(e **gError) { value = getter(o, e) })
	return value, err
}

func awayError(detail string) error {
	return fmt.Errorf("%w (%s): check its power, its cable, and that it is in this computer's subnet", ErrAway, detail)
}

func goString(c *byte) string {
	n := 0
	for c != nil && *(*byte)(unsafe.Add(unsafe.Pointer(c), n)) != 0 {
		n++
	}
	return string(unsafe.Slice(c, n))
}
