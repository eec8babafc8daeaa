package hardware

import "syscall"

// MayGenerateCode reports whether this process may make memory executable. Assay's systemd unit does not allow it to.
func MayGenerateCode() bool {
	page, err := syscall.Mmap(-1, 0, 1, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Munmap(page) }()
	return syscall.Mprotect(page, syscall.PROT_READ|syscall.PROT_EXEC) == nil
}
