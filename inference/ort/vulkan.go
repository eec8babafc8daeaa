package ort

/*
#include <dlfcn.h>
#include <stdint.h>
#include <string.h>

// The few structures of Vulkan 1.2 that are needed, so that the build needs no Vulkan headers.
typedef struct {
	uint32_t type; const void *next;
	const char *name; uint32_t version; const char *engine; uint32_t engine_version, api_version;
} vk_application_info;

typedef struct {
	uint32_t type; const void *next; uint32_t flags; const vk_application_info *application;
	uint32_t layer_count; const void *layers; uint32_t extension_count; const void *extensions;
} vk_instance_info;

typedef struct {
	uint32_t api_version, driver_version, vendor, device, device_type;
	char name[256];
	uint64_t rest[128]; // more than the cache UUID, limits and sparse properties take
} vk_properties;

typedef struct { uint32_t type; void *next; vk_properties properties; } vk_properties2;
typedef struct { uint32_t type; void *next; uint32_t id; char name[256], info[256]; uint8_t conformance[4]; } vk_driver;

typedef struct {
	uint32_t type_count; struct { uint32_t flags, heap; } types[32];
	uint32_t heap_count; struct { uint64_t size; uint32_t flags; } heaps[16];
} vk_memory;

typedef struct { vk_properties properties; vk_driver driver; uint32_t features[55]; vk_memory memory; } assay_adapter;

enum { assay_max_adapters = 32, vk_1_1 = 1 << 22 | 1 << 12, vk_1_2 = 1 << 22 | 2 << 12 };

// assay_vulkan_adapters fills out and returns the number of adapters, or -1 if there is no Vulkan loader.
// The loader stays loaded, as drivers may leave threads behind.
static int assay_vulkan_adapters(assay_adapter *out) {
	void *loader = dlopen("libvulkan.so.1", RTLD_NOW | RTLD_LOCAL);
	void *(*find)(void *, const char *) = loader ? dlsym(loader, "vkGetInstanceProcAddr") : NULL;
	if (!find) return -1;
	int (*create)(const vk_instance_info *, const void *, void **) = find(NULL, "vkCreateInstance");
	vk_application_info application = {.type = 0, .name = "assay", .api_version = vk_1_2};
	vk_instance_info info = {.type = 1, .application = &application};
	void *instance;
	if (!create || create(&info, NULL, &instance) != 0) return 0;

	int (*enumerate)(void *, uint32_t *, void **) = find(instance, "vkEnumeratePhysicalDevices");
	void (*properties)(void *, vk_properties *) = find(instance, "vkGetPhysicalDeviceProperties");
	void (*properties2)(void *, vk_properties2 *) = find(instance, "vkGetPhysicalDeviceProperties2");
	void (*features)(void *, uint32_t *) = find(instance, "vkGetPhysicalDeviceFeatures");
	void (*memory)(void *, vk_memory *) = find(instance, "vkGetPhysicalDeviceMemoryProperties");
	void (*destroy)(void *, const void *) = find(instance, "vkDestroyInstance");
	void *devices[assay_max_adapters];
	uint32_t n = assay_max_adapters;
	if (enumerate(instance, &n, devices) < 0) n = 0;
	for (uint32_t i = 0; i < n; i++) {
		properties(devices[i], &out[i].properties);
		features(devices[i], out[i].features);
		memory(devices[i], &out[i].memory);
		if (properties2 && out[i].properties.api_version >= vk_1_1) {
			vk_driver driver = {.type = 1000196000};
			vk_properties2 chain = {.type = 1000059001, .next = &driver};
			properties2(devices[i], &chain);
			out[i].driver = driver;
		}
	}
	destroy(instance, NULL);
	return n;
}
*/
import "C"

import "strings"

// adapterKind is the type of a graphics adapter. Its values match Vulkan's VkPhysicalDeviceType.
type adapterKind uint32

const (
	integratedAdapter adapterKind = 1
	discreteAdapter   adapterKind = 2
	softwareAdapter   adapterKind = 4
)

// adapter describes a GPU, real or emulated, that Vulkan lists as a physical device.
type adapter struct {
	name   string
	driver string
	kind   adapterKind
	memory int64 // bytes
	// lacks names a feature that WebGPU requires but the driver does not support. It is empty if nothing is missing.
	lacks string
}

// vulkanAdapters returns the adapters in Vulkan's order. ok is false if libvulkan.so.1 is not installed.
func vulkanAdapters() (adapters []adapter, ok bool) {
	found := make([]C.assay_adapter, C.assay_max_adapters)
	n := int(C.assay_vulkan_adapters(&found[0]))
	for i := range n {
		a := &found[i]
		adapters = append(adapters, adapter{
			name:   C.GoString(&a.properties.name[0]),
			driver: strings.TrimSpace(C.GoString(&a.driver.name[0]) + " " + C.GoString(&a.driver.info[0])),
			kind:   adapterKind(a.properties.device_type),
			memory: largestLocalHeap(a),
			lacks:  missingFeature(a),
		})
	}
	return adapters, n >= 0
}

// largestLocalHeap returns the size of the adapter's own memory. The heaps are not added up, because a small heap is
// often a window into the large one.
func largestLocalHeap(a *C.assay_adapter) (size int64) {
	const deviceLocal = 1 // VK_MEMORY_HEAP_DEVICE_LOCAL_BIT
	for _, heap := range a.memory.heaps[:min(int(a.memory.heap_count), len(a.memory.heaps))] {
		if heap.flags&deviceLocal != 0 {
			size = max(size, int64(heap.size))
		}
	}
	return size
}

// missingFeature returns the first required feature that the adapter lacks, or "" if none is missing. The requirements
// come from Dawn, the WebGPU library in ONNX Runtime.
func missingFeature(a *C.assay_adapter) string {
	if a.properties.api_version < C.vk_1_1 {
		return "Vulkan 1.1"
	}
	for _, feature := range []struct {
		index int // index is the feature's position in the VkPhysicalDeviceFeatures struct.
		name  string
	}{
		{0, "robustBufferAccess"},
		{1, "fullDrawIndexUint32"},
		{2, "imageCubeArray"},
		{3, "independentBlend"},
		{6, "sampleRateShading"},
		{12, "depthBiasClamp"},
		{26, "fragmentStoresAndAtomics"},
		{33, "shaderUniformBufferArrayDynamicIndexing"},
		{34, "shaderSampledImageArrayDynamicIndexing"},
		{35, "shaderStorageBufferArrayDynamicIndexing"},
		{36, "shaderStorageImageArrayDynamicIndexing"},
	} {
		if a.features[feature.index] == 0 {
			return feature.name
		}
	}
	return ""
}
