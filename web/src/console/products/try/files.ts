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

/** Sorts the files of a folder by their paths. */
export const inOrder = (files: File[]) =>
  files.sort((a, b) => pathOf(a).localeCompare(pathOf(b), 'en', { numeric: true }))

export type SkipReason = 'hidden' | 'mask' | 'format' | 'surplus'

/** The paths of the files that are left out, for each reason. */
export type Skipped = Partial<Record<SkipReason, string[]>>

/** What a watched folder takes, in the form of a file input's attribute "accept". */
export const imageTypes = '.jpg,.jpeg,.jpe,.jfif,.png,.bmp,.dib,.tif,.tiff,.pgm,.ppm,.pnm'

export const isImage = ({ name, type }: File) =>
  /^image\/(jpeg|png)$/.test(type) ||
  imageTypes.split(',').some((it) => name.toLowerCase().endsWith(it))

/** What an operating system or a file server adds. inspection/system_files.go has the same list. */
const systemFiles = [
  ['__macosx', '.ds_store', '.appledouble', 'icon\r'],
  ['thumbs.db', 'desktop.ini', '$recycle.bin', 'system volume information'],
  ['@eadir', '#recycle', '#snapshot', '.@__thumb', '@recycle', '@recently-snapshot'],
].flat()
const isSystemFile = (file: File) =>
  pathOf(file)
    .split('/')
    .some((name) => name.startsWith('._') || systemFiles.includes(name.toLowerCase()))
export const isHidden = (file: File) => /(^|\/)\./.test(pathOf(file)) || isSystemFile(file)
export const isInMaskFolder = (file: File) =>
  /(^|\/)(ground_truth|gt|masks?|segmentation(class|object))\//i.test(pathOf(file))
export const stemOf = (file: File) => pathOf(file).replace(/\.[^./]*$/, '')

/**
 * Picks at most `limit` images of parts, and accounts for every other file. Masks are recognised by
 * their names. A user can still force any file, or a folder named "mask", by choosing it alone.
 */
export function selectImages(files: File[], limit = Infinity) {
  const stems = new Set(files.map(stemOf))
  const isMask = (file: File) =>
    isInMaskFolder(file) || stems.has(/^(.+)_(mask|gt)$/i.exec(stemOf(file))?.[1] ?? '/')
  const onlyMasks = files.every(isMask)
  const images: File[] = []
  const skipped: Skipped = {}
  const reasonOf = (file: File): SkipReason | undefined => {
    if (files.length === 1) return undefined
    if (isHidden(file)) return 'hidden'
    if (!isImage(file)) return 'format'
    if (!onlyMasks && isMask(file)) return 'mask'
    return images.length < limit ? undefined : 'surplus'
  }
  for (const file of files) {
    if (isSystemFile(file)) continue
    const reason = reasonOf(file)
    if (reason) (skipped[reason] ??= []).push(pathOf(file))
    else images.push(file)
  }
  return { images, skipped }
}
