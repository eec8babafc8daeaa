// The form that repeats a region in rows and columns, and says what that costs.
import { Fold } from '../../../ui/Fold.tsx'
import { Field, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { computeTime } from '../try/TryResult.tsx'
import { EditingContext, useEditing, type Editing } from './context.ts'
import { NumberSetting } from './controls.tsx'
import type { ShownShape } from './Drawing.tsx'
import { cellsOf, firstRepeat, modeOf, type RepeatMode } from './grid.ts'
import { texts } from './i18n/index.ts'
import { isNumbers, millisecondsOf, textAt } from './recipe.ts'
import type { Bench } from './useBench.ts'
import { removeValue, setValue, valueAt } from './yamlEdit.ts'

export function Repeat({ bench, shape }: { bench: Bench; shape: ShownShape }) {
  const text = useTexts(texts).repeat
  const editing = useEditing()
  const path = [...shape.path, 'repeat']
  const pitch = [...path, 'pitch_px']
  const mode = modeOf(shape.repeat)
  const cells = cellsOf(shape, shape.repeat).length

  // Dividing changes what the first cell shows, so settings that were only proposed are taken again.
  const follow: Editing['changeText'] = (to, source) => bench.checks.follow(shape, to, source)
  const choose = (chosen: RepeatMode) =>
    follow((yaml) =>
      chosen
        ? setValue(yaml, path, firstRepeat(chosen, shape, editing.template.bitmap))
        : removeValue(yaml, path),
    )
  return (
    <EditingContext value={mode === 'divide' ? { ...editing, changeText: follow } : editing}>
      <Field label={text.title} hint={mode ? text.hints[mode] : undefined}>
        <select
          value={mode}
          disabled={editing.template.pending}
          onChange={({ target }) => choose(target.value as RepeatMode)}
        >
          <option value="">{text.once}</option>
          <option value="copy">{text.copy}</option>
          <option value="divide" disabled={!shape.isBox}>
            {text.divide}
          </option>
        </select>
      </Field>
      {mode && (
        <div className="pair">
          <NumberSetting label={text.rows} path={[...path, 'rows']} fallback={1} required />
          <NumberSetting label={text.columns} path={[...path, 'columns']} fallback={1} required />

          {mode === 'divide' && (
            <NumberSetting label={text.overlap} path={[...path, 'overlap_px']} required />
          )}
        </div>
      )}
      {isNumbers(valueAt(editing.recipe, pitch), 2) && (
        <Fold title={text.exactPitch}>
          <div className="pair">
            <NumberSetting label={text.rowPitch} path={[...pitch, 1]} step={0.5} required />
            <NumberSetting label={text.columnPitch} path={[...pitch, 0]} step={0.5} required />
          </div>
        </Fold>
      )}
      {cells > 1 && bench.tool && <Cost cells={cells} />}
    </EditingContext>
  )
}

/** The time is the node's measurement, so it is unknown until the recipe can be tried. */
function Cost({ cells }: { cells: number }) {
  const text = useTexts(texts).repeat
  const { recipe, response, isStale, missing } = useEditing()
  const took = response && !isStale ? computeTime(response.judgement) : 0
  const budget = millisecondsOf(textAt(recipe, ['budget']))
  return (
    <Note tone={took > budget ? 'warning' : 'neutral'}>
      {text.runs(cells)} {took > 0 && text.took(took, budget)} {took > budget && text.tooSlow}
      {missing.length > 0 && text.teachFirst}
    </Note>
  )
}
