// The forms of a finder, and of the region that stands for each of its objects.
import { useState } from 'react'
import { useApp } from '../../../../app/context.ts'
import { builtInLabel } from '../../../../i18n/index.ts'
import { parseVerdict } from '../../../../state/item.ts'
import { VerdictBadge } from '../../../../ui/badges.tsx'
import { useRequest } from '../../../../ui/hooks.ts'
import type { RegionResult } from '../../../../wire.gen.ts'
import { Checkbox, ErrorText } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { CheckChoices } from '../CheckCards.tsx'
import { useEditing } from '../context.ts'
import { FlagSetting, NumberSetting } from '../controls.tsx'
import { askFirstRecipe, objectRuleIn, toolIn, withLineSettings } from '../firstRecipe.ts'
import { fieldOf, listAt, modelOf, textAt, toolsOf, type Shape } from '../recipe.ts'
import { allChecks } from '../toolKinds.ts'
import { confirmedBoxes } from '../tools/detector/boxes.ts'
import type { Bench } from '../useBench.ts'
import { removeValue, setValue, valueAt } from '../yamlEdit.ts'
import { BorderChoice } from './BorderChoice.tsx'
import { useTemplateObjects } from './find.ts'
import { texts } from './i18n/index.ts'
import { ObjectRanges } from './ObjectRanges.tsx'
import { addObjectCheck, finderOf } from './rules.ts'
import './style.css'

/** The checks that can judge an object. */
const objectChecks = ['surface', 'kind', 'model']

/** So many objects have a badge in the panel. All are drawn on the image. */
const maxListed = 12

/** Asks what to check on each object of the selected finder, and adds that check. */
export function ObjectQuestion({ bench }: { bench: Bench }) {
  const text = useTexts(texts)
  const { name, recipe, models, collection, changeText } = useEditing()
  const finder = bench.selected!
  const request = useRequest()
  const { objects, pending, error } = useTemplateObjects(finder)
  const isTaught = Boolean(valueAt(recipe, ['tools', bench.tool, 'detector']))
  const items = collection.images
    .filter((it) => isTaught && confirmedBoxes(collection.itemOf(it), 'finder'))
    .flatMap((it) => collection.itemOf(it).id || it.stored?.item || [])
  const add = (each: string) =>
    request.run(async ({ signal }) => {
      const choices = { card: 'objects', region: finder.corners, each, objects, items }
      const { yaml: first } = await askFirstRecipe(name, choices, [], signal)
      const taken = models.map(({ ref }) => ref.name)
      const isFirst = toolsOf(recipe).length === 1
      changeText((yaml) => {
        const ready = isFirst ? withLineSettings(yaml, first) : yaml
        return addObjectCheck(ready, finder, toolIn(first, each), objectRuleIn(first), taken)
      })
      bench.select(fieldOf(['regions', listAt(recipe, ['regions']).length]))
    })
  return (
    <div className="object-question" role="group" aria-label={text.question}>
      <p role="status">{objects ? text.found(objects.length) : text.finding}</p>
      <ErrorText error={error || request.error} />
      <b>{text.question}</b>
      <CheckChoices
        checks={allChecks.filter((it) => objectChecks.includes(it.name))}
        disabled={pending || request.busy}
        onChosen={add}
      />
    </div>
  )
}

/** Lets an ordinary count or a detector hand its objects on to a second check. */
export function ObjectOffer({ bench }: { bench: Bench }) {
  const text = useTexts(texts)
  const { recipe, models } = useEditing()
  const [isOpen, setOpen] = useState(false)
  const model = modelOf(recipe, bench.tool).split('@')[0]
  const isDetector = models.some(({ ref, task }) => ref.name === model && task === 'detect')
  const isCount = valueAt(recipe, ['tools', bench.tool, 'count'])
  if (!(isCount || isDetector) || bench.selected!.repeat) return null
  if (isOpen) return <ObjectQuestion bench={bench} />
  return (
    <button className="button-secondary" onClick={() => setOpen(true)}>
      {text.offer}
    </button>
  )
}

/** The settings of a region that stands for each object, as far as they decide what passes. */
export function ObjectSettings({ region }: { region: Shape }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const each = [...region.path, 'each']
  const least = [...each, 'min']
  const { objects = [], pending } = useTemplateObjects(finderOf(recipe, region), region)
  const sides = listAt(recipe, [...each, 'ignore_border']).map(String)
  return (
    <>
      <div className="pair">
        <NumberSetting label={text.max} path={[...each, 'max']} required />
        <BorderChoice rule={each} good={objects} disabled={pending} />
      </div>
      {sides.length > 0 && <p className="muted">{text.ignoredHint}</p>}
      <Checkbox
        label={text.nonePasses}
        checked={textAt(recipe, least) === '0'}
        onChange={(checked) =>
          changeText((yaml) => (checked ? setValue(yaml, least, 0) : removeValue(yaml, least)))
        }
      />
    </>
  )
}

/** The settings of such a region that few people need. */
export function CropSettings({ region }: { region: Shape }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const at = (key: string) => [...region.path, 'each', key]
  return (
    <>
      <div className="pair">
        <NumberSetting label={text.min} path={at('min')} placeholder="1" />
        <NumberSetting label={text.margin} path={at('margin_px')} placeholder="0" />
        {listAt(recipe, at('ignore_border')).length > 0 && (
          <NumberSetting label={text.maxLength} path={at('max_length_px')} required />
        )}
      </div>
      <FlagSetting label={text.upright} path={at('upright')} />
      <ObjectRanges region={region} />
    </>
  )
}

/** The verdict of each object. Those that do not pass come first. */
export function ObjectVerdicts({ result: { objects } }: { result: RegionResult }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const passes = ({ verdict }: { verdict: string }) => Number(parseVerdict(verdict) === 'PASS')
  const listed = objects.toSorted((a, b) => passes(a) - passes(b)).slice(0, maxListed)
  return (
    <ul className="object-verdicts" aria-label={text.objects}>
      {listed.map(({ number, verdict, class: found }) => (
        <li key={number} data-verdict={parseVerdict(verdict)}>
          <VerdictBadge verdict={parseVerdict(verdict)}>
            {`#${number} ${found ? builtInLabel(found, t) : t.verdicts[parseVerdict(verdict)]}`}
          </VerdictBadge>
        </li>
      ))}
      {objects.length > maxListed && <li>{text.more(objects.length - maxListed)}</li>}
    </ul>
  )
}
