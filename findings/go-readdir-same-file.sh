#!/usr/bin/env bash
# version:  Go 1.26 for Windows, run by Wine 8.0 (apt install wine wine64 binutils-mingw-w64-x86-64)
# expected: os.SameFile tells the files of a directory listing apart, and knows each again when it is opened
# seen:     all listed files are the same file, and none is its opened self. Go leaves the file ID at 0 on a volume
#           without FILE_SUPPORTS_OBJECT_IDS (os/dir_windows.go), as Wine's is
# follows:  a folder watcher takes every file for replaced. Call os.Lstat instead of DirEntry.Info.
set -euo pipefail
dir=$(mktemp -d); export WINEPREFIX=$dir/wine WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml='
trap 'wineserver -k || true; rm -rf "$dir"' EXIT; cd "$dir"

mkdir images; echo a >images/a; echo bb >images/b
cat >main.go <<'GO'
package main

import (
	"fmt"
	"os"
)

func main() {
	entries, _ := os.ReadDir("images")
	a, _ := entries[0].Info()
	b, _ := entries[1].Info()
	file, _ := os.Open("images/a")
	opened, _ := file.Stat()
	fmt.Println("expected: a is b: false, a is the opened a: true")
	fmt.Printf("seen:     a is b: %v, a is the opened a: %v\n", os.SameFile(a, b), os.SameFile(a, opened))
	if !os.SameFile(a, b) || os.SameFile(a, opened) {
		fmt.Println("the behaviour has changed")
		os.Exit(1)
	}
}
GO
GOOS=windows CGO_ENABLED=0 go build main.go
# Wine 8.0 lacks the one function of this library that Go's runtime needs.
echo 'EXPORTS ProcessPrng = advapi32.SystemFunction036' >prng.def
wineboot --init 2>/dev/null
x86_64-w64-mingw32-as /dev/null -o empty.o
x86_64-w64-mingw32-ld --shared -e 0 empty.o prng.def -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"
wine main.exe
