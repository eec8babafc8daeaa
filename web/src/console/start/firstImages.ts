import type { TestImage } from '../products/try/api.ts'
import { pathOf } from '../products/try/files.ts'
import { labelFiles } from '../products/try/folders.ts'
import { decodeImage } from '../products/try/formats.ts'
import type { texts } from './i18n/index.ts'

/** The files with which a new product begins. They are added once the engineer has chosen a check. */
export interface FirstImages {
  all: TestImage[]
  /** How many of the files are images. */
  count: number
  /** The first good image. */
  template: File
  /** Is set unless the images lie in several folders, whose names must then give the labels. */
  label?: 'good'
  /** A name for the product, or ''. It is that of the chosen folder, unless that name is a label such as good. */
  name: string
  description: string
}

export async function readFirstImages(files: File[], text: typeof texts.en): Promise<FirstImages> {
  const { images } = await labelFiles(files)
  const template = (images.find((it) => it.label === 'good') ?? images.find((it) => !it.label))
    ?.file
  if (!template) throw new Error(text.noGoodImage)
  const size = await decodeImage(template).catch(() => undefined)
  if (!size) throw new Error(text.unreadable(template.name))
  const folders = images.map(({ file }) => pathOf(file).split('/').slice(0, -1))
  const isOneFolder = new Set(folders.map(String)).size === 1
  const [root] = folders[0]
  const isName = folders.every((it, i) => it[0] === root && (it.length > 1 || !images[i].label))
  const words = isName ? root?.toLowerCase().match(/[a-z0-9]+/g) : undefined
  const first = `${pathOf(template)} · ${size.width} × ${size.height} px`
  return {
    all: files.map((file) => ({ file })),
    count: images.length,
    template,
    label: isOneFolder ? 'good' : undefined,
    name: words?.join('-').slice(0, 64) ?? '',
    description: images.length > 1 ? text.andMore(first, images.length - 1) : first,
  }
}
