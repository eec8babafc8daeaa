import { apiURL } from '../../../api/routes.ts'
import { useRequest } from '../../../ui/hooks.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from '../try/api.ts'
import { ImageChooser } from '../try/ImageChooser.tsx'
import { fetchImage } from '../try/Stage.tsx'
import { useEditing } from './context.ts'
import { texts } from './i18n/index.ts'
import { addReference, keyOf } from './recipe.ts'

/** By the first two bytes: the name of a file may be wrong. */
const extensions: Record<number, string | undefined> = { 0x8950: 'png', 0xffd8: 'jpg' }

/** Sets the recipe's template with this key. */
export function ReferenceChooser(props: { templateKey: string; onDone?(): void }) {
  const { templateKey, onDone } = props
  const text = useTexts(texts)
  const { name, change } = useEditing()
  const { error, run } = useRequest()
  const take = async (image: TestImage) => {
    const blob =
      'file' in image
        ? image.file
        : await fetchImage(apiURL('/v1/results/{id}/png', { path: { id: image.result } }))
    const [first, second] = new Uint8Array(await blob.slice(0, 2).arrayBuffer())
    const extension = extensions[(first << 8) | second]
    const size = extension && (await createImageBitmap(blob).catch(() => undefined))
    if (!size) throw new Error(text.unreadable)
    // A copy: the file on the disk may change or go before the draft is saved.
    const file = new File([await blob.arrayBuffer()], `${templateKey}.${extension}`)
    change(({ yaml, templates }) => ({
      yaml: addReference(yaml, size),
      templates: [
        ...templates.filter((old) => keyOf(old) !== templateKey),
        { name: file.name, file },
      ],
    }))
    onDone?.()
  }
  return (
    <>
      <p className="muted">{text.referenceHint}</p>
      <ImageChooser
        label={text.referenceFile}
        prompt={text.dropReference}
        recipe={name}
        onChosen={([image]) => run(() => take(image))}
      />
      <ErrorText error={error} />
    </>
  )
}
