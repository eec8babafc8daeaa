// Files and folders that a person drops or chooses.

async function filesOf(entry: FileSystemEntry): Promise<File[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((...settle) =>
      (entry as FileSystemFileEntry).file(...settle),
    )
    return [Object.defineProperty(file, 'webkitRelativePath', { value: entry.fullPath.slice(1) })]
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader()
  const files: File[] = []
  for (;;) {
    // Chromium gives 100 entries at a time.
    const some = await new Promise<FileSystemEntry[]>((...settle) => reader.readEntries(...settle))
    if (some.length === 0) return files
    files.push(...(await Promise.all(some.map(filesOf))).flat())
  }
}

/** The dropped files, with all that are in dropped folders. Call it within the event. */
export async function droppedFiles({ items, files }: DataTransfer): Promise<File[]> {
  const entries = [...items].flatMap((item) => item.webkitGetAsEntry() ?? [])
  if (!entries.some((entry) => entry.isDirectory)) return [...files]
  return inOrder((await Promise.all(entries.map(filesOf))).flat())
}

export const pathOf = (file: File) => file.webkitRelativePath || file.name

/** The files of a folder by their paths, without hidden ones. */
export const inOrder = (files: File[]) =>
  files
    .filter(({ name }) => !name.startsWith('.'))
    .sort((a, b) => pathOf(a).localeCompare(pathOf(b), 'en', { numeric: true }))
