// What a taught detector of parts checks besides their number: their ranges, and the space between them.
import { Checkbox } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { texts as objectTexts } from '../../objects/i18n/index.ts'
import { RangeList } from '../../objects/ObjectRanges.tsx'
import { keysAt, listAt, textAt, type Recipe } from '../../recipe.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

const checksForeign = (recipe: Recipe, objects: Path) =>
  Boolean(valueAt(recipe, [...objects, 'foreign_contrast']))

const isCount = (recipe: Recipe, tool: Path) => textAt(recipe, [...tool, 'detector']) === 'count'

/** Names the guards that teaching has left off. `path` is that of the tool. */
export function Unchecked({ path }: { path: Path }) {
  const text = useTexts(texts).guards
  const { recipe } = useEditing()
  const objects = [...path, 'objects']
  if (!valueAt(recipe, [...objects, 'background'])) return <p className="muted">{text.none}</p>
  const ranges = listAt(recipe, [...objects, 'ranges'])
  const rangesOf = (name?: string) => ranges.find((it) => valueAt(it, ['class']) === name)
  const lacking = (key: string) =>
    keysAt(recipe, [...path, 'classes']).filter(
      (name) => name !== '*' && !valueAt(rangesOf(name) ?? rangesOf(), [key]),
    )
  const [sizes, greys] = isCount(recipe, path) ? ['length_px', 'grey'].map(lacking) : [[], []]
  const gaps = [
    ...(checksForeign(recipe, objects) ? [] : [text.foreign]),
    ...(sizes.length > 0 ? [text.sizes(sizes)] : []),
    ...(greys.length > 0 ? [text.greys(greys)] : []),
  ]
  return gaps.length > 0 && <p className="muted">{text.unchecked(gaps)}</p>
}

/** A box that is ticked unless the key at a path switches its guard off. */
function GuardSwitch({ label, ignore }: { label: string; ignore: Path }) {
  const { recipe, changeText } = useEditing()
  return (
    <Checkbox
      label={label}
      checked={valueAt(recipe, ignore) !== true}
      onChange={(isOn) =>
        changeText((yaml) => (isOn ? removeValue(yaml, ignore) : setValue(yaml, ignore, true)))
      }
    />
  )
}

/** The settings of the guards, which teaching has measured. `path` is that of the tool. */
export function GuardSettings({ path }: { path: Path }) {
  const text = useTexts(texts).guards
  const objectText = useTexts(objectTexts)
  const { recipe } = useEditing()
  const objects = [...path, 'objects']
  const at = (key: string) => [...objects, key]
  const entries = listAt(recipe, at('ranges')).map((entry, i) => ({
    path: [...at('ranges'), i],
    title: valueAt(entry, ['class']) as string | undefined,
  }))
  return (
    <>
      {valueAt(recipe, at('background')) !== undefined && (
        <>
          {checksForeign(recipe, objects) && (
            <GuardSwitch label={text.checkForeign} ignore={at('ignore_foreign')} />
          )}
          <div className="pair">
            <NumberSetting label={text.contrast} path={at('foreign_contrast')} placeholder="0" />
            <NumberSetting label={text.dust} path={at('max_dust_px')} />
          </div>
        </>
      )}
      {listAt(recipe, at('ignore_border')).length > 0 && (
        <NumberSetting label={objectText.maxLength} path={at('max_length_px')} required />
      )}
      {entries.length > 0 && <GuardSwitch label={text.checkRanges} ignore={at('ignore_ranges')} />}
      {isCount(recipe, path) && <RangeList list={at('ranges')} entries={entries} />}
    </>
  )
}
