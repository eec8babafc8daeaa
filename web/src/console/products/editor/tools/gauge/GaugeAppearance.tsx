// What a gauge records of the good part besides its size: its grey levels and its number of edges.
import { useMemo, useState } from 'react'
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { Reason } from '../../../try/TryResult.tsx'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { cellsOf } from '../../grid.ts'
import { texts as editorTexts } from '../../i18n/index.ts'
import { addToolOrigin, setToolOrigin } from '../../origin.ts'
import { askProposal, setProposed } from '../../proposal.ts'
import { listAt, parseRecipe, type Recipe } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import { setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

const greyKeys = ['grey_inside', 'grey_outside'] as const
export const greyPaths = greyKeys.flatMap((key): Path[] => [[key], ['from', key], ['to', key]])

/** Takes the good part's appearance from a proposal, and any stricter key that is missing. The limits stay as they are. */
export function withAppearance(yaml: string, gauge: Path, patch: Recipe): string {
  const now = valueAt(parseRecipe(yaml), gauge) as Recipe
  const stricter = patch.unit === now.unit ? ['two_point_px', 'thread'] : ['two_point_px']
  const missing = stricter.filter((key) => now[key] === undefined).map((key) => [key])
  return [['edges'], ...greyPaths, ...missing].reduce((text, key) => {
    const value = valueAt(patch, key)
    const write = greyPaths.includes(key) ? setProposed : setValue
    return value ? write(text, [...gauge, ...key], value) : text
  }, yaml)
}

export function TakeAppearance({ path, region }: ToolFormProps) {
  const text = useTexts(texts)
  const { noProposal } = useTexts(editorTexts)
  const { recipe, template, changeText } = useEditing()
  const [clicks, setClicks] = useState(0)
  const take = async (signal: AbortSignal) => {
    const [firstCell = region!] = cellsOf(region!, region!.repeat)
    const { patch } = await askProposal(
      template,
      valueAt(recipe, path) as Recipe,
      firstCell,
      signal,
    )
    const gauge = [...path, 'gauge']
    // Limits in pixels stay as they are, and so does their origin.
    const { unit, measure } = valueAt(recipe, gauge) as Recipe
    const note = unit === 'px' && measure !== 'angle' ? addToolOrigin : setToolOrigin
    changeText((yaml) => note(withAppearance(yaml, gauge, patch), path, template.origin))
  }
  const { pending, error } = useAnswer(useMemo(() => (clicks ? take : undefined), [clicks]))
  return (
    <>
      <button
        className="button-secondary"
        disabled={pending || !template.image}
        onClick={() => setClicks(clicks + 1)}
      >
        {text.takeAppearance}
      </button>
      {error && (
        <Note tone="warning">
          <b>{noProposal}</b> <Reason>{error}</Reason>
        </Note>
      )}
    </>
  )
}

/** The grey levels behind the edge, if the gauge or feature states them. */
export function InsideShade({ feature }: { feature: Path }) {
  const text = useTexts(texts)
  const path = [...feature, 'grey_inside']
  if (listAt(useEditing().recipe, path).length === 0) return null
  return text.insideShade.map((label, end) => (
    <NumberSetting key={label} label={label} path={[...path, end]} required />
  ))
}
