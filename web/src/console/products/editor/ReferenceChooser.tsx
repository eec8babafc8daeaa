import { useRequest } from '../../../ui/hooks.ts'
import type { Size } from '../../../viewer/geometry.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from '../try/api.ts'
import { ImageChooser } from '../try/ImageChooser.tsx'
import { useEditing } from './context.ts'
import { readTemplate } from './firstEdit.ts'
import { texts } from './i18n/index.ts'
import { hasOtherScenes, hasProposedImageLimits } from './imageLimits.ts'
import { imageLimitsOf, updateImageLimits } from './imageLimits.ts'
import { setTemplateOrigin } from './origin.ts'
import { addReference, keyOf } from './recipe.ts'
import { resize } from './resize.ts'

/** Sets the template that is shown. onResized is called if the former template had another size. */
export function ReferenceChooser({ onResized }: { onResized?(to: Size): void }) {
  const text = useTexts(texts)
  const { name, recipe, template, change } = useEditing()
  const { error, run } = useRequest()
  const take = async (image: TestImage) => {
    const [taken, size] = await readTemplate(template.key, image)
    const before = template.bitmap ?? size
    const limits = hasProposedImageLimits(recipe)
      ? await imageLimitsOf(name, recipe, taken.file!)
      : {}
    change((edit) => {
      const templates = [...edit.templates.filter((old) => keyOf(old) !== template.key), taken]
      const limited = updateImageLimits(edit.yaml, limits, hasOtherScenes(recipe))
      const named = setTemplateOrigin(addReference(limited, size), taken)
      return { yaml: resize(named, template.key, template.keys, before, size), templates }
    })
    if (before.width !== size.width || before.height !== size.height) onResized?.(size)
  }
  return (
    <>
      <ImageChooser
        single
        name={text.referenceFile}
        prompt={text.referenceHint}
        recipe={name}
        onChosen={([image]) => run(() => take(image))}
      />
      <ErrorText error={error} />
    </>
  )
}
