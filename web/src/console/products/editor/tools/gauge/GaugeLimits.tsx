// The limits of a gauge: equal, unequal or one-sided, and those of a thread.
import type { ToolValue } from '../../../../../wire.gen.ts'
import { Field } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import type { Side } from '../../LimitBar.tsx'
import { isMapping, parseRecipe, textAt, type Recipe } from '../../recipe.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'
import { inspects } from './measures.ts'

/** Removes the floating-point error from a sum of decimal numbers. */
const exact = (sum: number) => Number(sum.toFixed(8))

const hasTolerance = (recipe: Recipe, gauge: Path) =>
  valueAt(recipe, [...gauge, 'tolerance']) !== undefined

/** The limits that are in force, however the recipe states them. Mirrors gauge.parseLimits. */
function limitsOf(recipe: Recipe, gauge: Path): { min?: number; max?: number } {
  const { nominal, tolerance, min, max } = valueAt(recipe, gauge) as Record<string, number>
  if (tolerance === undefined) return { min, max }
  return { min: exact(nominal - tolerance), max: exact(nominal + tolerance) }
}

const withKeys = (yaml: string, path: Path, keys: Recipe) =>
  Object.entries(keys).reduce(
    (text, [key, value]) =>
      value === undefined
        ? removeValue(text, [...path, key])
        : setValue(text, [...path, key], value),
    yaml,
  )

const centred = (min: number, max: number) => ({
  nominal: exact((max + min) / 2),
  tolerance: exact((max - min) / 2),
})

/** States the same limits in the other form: as nominal and tolerance, or as min and max. */
export function switchLimits(yaml: string, gauge: Path): string {
  const recipe = parseRecipe(yaml)!
  const { min, max } = limitsOf(recipe, gauge)
  if (hasTolerance(recipe, gauge)) return withKeys(yaml, gauge, { min, max, tolerance: undefined })
  // A single limit becomes a tolerance of 0, which the node refuses until a person has typed one.
  const keys = centred(min ?? max ?? 0, max ?? min ?? 0)
  return withKeys(yaml, gauge, { ...keys, min: undefined, max: undefined })
}

/** See ToolKind.setLimit. */
export function setLimit(yaml: string, tool: Path, value: ToolValue, side: Side, to: number) {
  const gauge = [...tool, 'gauge']
  const thread = [...gauge, 'thread']
  const recipe = parseRecipe(yaml)!
  switch (value.name) {
    case 'deviation':
      return withKeys(yaml, gauge, { max_deviation: to })
    case 'highest_root':
      return withKeys(yaml, thread, { max_root: to })
    case 'crests':
      return withKeys(yaml, thread, { crests: Math.round(to) + (side === 'min' ? 1 : -1) })
    case 'pitch': {
      const pitch = Number(textAt(recipe, [...thread, 'pitch']))
      return withKeys(yaml, thread, { pitch_tolerance: exact(Math.abs(to - pitch)) })
    }
  }
  if (!hasTolerance(recipe, gauge)) return withKeys(yaml, gauge, { [side]: to })
  const limits = { ...limitsOf(recipe, gauge), [side]: to }
  return withKeys(yaml, gauge, centred(limits.min!, limits.max!))
}

function useGauge(gauge: Path) {
  const { recipe } = useEditing()
  const unit = textAt(recipe, [...gauge, 'unit'])
  return {
    unit,
    ownUnit: textAt(recipe, [...gauge, 'measure']).endsWith('angle') ? '°' : unit,
    isEqual: hasTolerance(recipe, gauge),
    findsBurrs: inspects(valueAt(recipe, gauge) as Recipe),
    hasThread: isMapping(valueAt(recipe, [...gauge, 'thread'])),
    setting: (...keys: string[]) => ({ path: [...gauge, ...keys], step: 0.001 }),
  }
}

export function GaugeLimits({ gauge }: { gauge: Path }) {
  const text = useTexts(texts)
  const { noLimit } = useTexts(editorTexts)
  const { unit, ownUnit, isEqual, findsBurrs, hasThread, setting } = useGauge(gauge)
  const ofThread = (key: string) => ({ ...setting('thread', key), required: true })
  return (
    <>
      <div className={findsBurrs ? 'triple' : 'pair'}>
        {isEqual ? (
          <>
            <NumberSetting label={text.nominal(ownUnit)} {...setting('nominal')} required />
            <NumberSetting label={text.tolerance(ownUnit)} {...setting('tolerance')} required />
          </>
        ) : (
          <>
            <NumberSetting label={text.min(ownUnit)} {...setting('min')} placeholder={noLimit} />
            <NumberSetting label={text.max(ownUnit)} {...setting('max')} placeholder={noLimit} />
          </>
        )}
        {findsBurrs && (
          <NumberSetting label={text.maxDeviation(unit)} {...setting('max_deviation')} required />
        )}
      </div>
      {hasThread && (
        <div className="triple">
          <NumberSetting label={text.pitch(unit)} {...ofThread('pitch')} />
          <NumberSetting label={text.maxRoot(unit)} {...ofThread('max_root')} />
          <NumberSetting label={text.crests} {...ofThread('crests')} step={1} />
        </div>
      )}
    </>
  )
}

/** Chooses the form in which the limits are stated, and shows the limits that few people change. */
export function LimitsChoice({ gauge }: { gauge: Path }) {
  const text = useTexts(texts)
  const { changeText } = useEditing()
  const { ownUnit, isEqual, hasThread, setting } = useGauge(gauge)
  return (
    <div className="pair">
      <Field label={text.limits}>
        <select
          value={isEqual ? 'equal' : 'separate'}
          onChange={() => changeText((yaml) => switchLimits(yaml, gauge))}
        >
          <option value="equal">{text.equalLimits}</option>
          <option value="separate">{text.separateLimits}</option>
        </select>
      </Field>
      {!isEqual && <NumberSetting label={text.nominal(ownUnit)} {...setting('nominal')} />}
      {hasThread && (
        <NumberSetting
          label={text.pitchTolerance(ownUnit)}
          {...setting('thread', 'pitch_tolerance')}
          required
        />
      )}
    </div>
  )
}
