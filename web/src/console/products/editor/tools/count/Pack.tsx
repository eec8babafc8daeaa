// One count of a whole blister fails on glare and on a pack that moves. This route locates the pack instead, and
// repeats one pocket.
import { useEffect } from 'react'
import { Field, Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { texts as editorTexts } from '../../i18n/index.ts'
import { isLocator, setAlign, textAt } from '../../recipe.ts'
import type { Bench } from '../../useBench.ts'
import { useShrinking } from '../../useShrinking.ts'
import { texts } from './i18n/index.ts'

export function PackOffer({ bench: { checks } }: { bench: Bench }) {
  const text = useTexts(texts).pack
  return (
    <button className="button-secondary pack-offer" onClick={() => checks.beginPack('surface')}>
      {text.offer}
    </button>
  )
}

/** Switches locating on, and asks how each pocket is checked. */
export function PackChoice({ bench: { checks } }: { bench: Bench }) {
  const text = useTexts(texts).pack
  const editorText = useTexts(editorTexts)
  const { recipe, changeText } = useEditing()
  const { shrunk, whole } = useShrinking()
  useEffect(() => {
    if (isLocator(textAt(recipe, ['reference', 'align']))) return
    changeText((yaml) => setAlign(yaml, 'rigid'), 'align')
  }, [])
  return (
    <>
      <Field label={text.method} hint={text.methodHint}>
        <select
          value={checks.adding!.kind}
          onChange={({ target }) => checks.beginPack(target.value)}
        >
          <option value="surface">{text.taught}</option>
          <option value="count">{text.counted}</option>
        </select>
      </Field>
      {shrunk.length > 0 && <Note tone="neutral">{editorText.shrunk(shrunk.join(', '))}</Note>}
      {whole.length > 0 && <Note tone="warning">{editorText.stillWhole(whole.join(', '))}</Note>}
    </>
  )
}
