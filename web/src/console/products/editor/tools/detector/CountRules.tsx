// The limits of a taught count: for each class, for the total, and at the border.
import { Field, Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { Input } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { BorderChoice } from '../../objects/BorderChoice.tsx'
import { keysAt } from '../../recipe.ts'
import { valueAt, type Path } from '../../yamlEdit.ts'
import { confirmedBoxes } from './boxes.ts'
import { offersOf, rangeAt, setCount, setTotal, settleOffer, totalPath } from './counts.ts'
import type { Range } from './counts.ts'
import { texts } from './i18n/index.ts'

interface LimitsProps {
  count: Path
  labels: Record<keyof Range, string>
  set(yaml: string, change: Range): string
}

function Limits({ count, labels, set }: LimitsProps) {
  const editorText = useTexts(editorTexts)
  const { recipe, changeText } = useEditing()
  return (
    <div className="pair">
      {(['min', 'max'] as const).map((side) => (
        <Field key={side} label={labels[side]}>
          <Input
            type="number"
            min={0}
            placeholder={editorText.noLimit}
            value={String(rangeAt(recipe, count)[side] ?? '')}
            onText={(typed) =>
              changeText((yaml) => set(yaml, { [side]: typed ? +typed : undefined }), labels[side])
            }
          />
        </Field>
      ))}
    </div>
  )
}

/** The wider rule that teaching has offered, until a person has accepted or declined it. */
function OfferedRule({ path }: { path: Path }) {
  const text = useTexts(texts).offer
  const { recipe, readOnly, changeText } = useEditing()
  const offers = offersOf(recipe, path)
  if (offers.length === 0) return null
  const limits = offers.map((it) => {
    const { min = 0, max } = rangeAt(recipe, it.offered)
    const range = min === max ? String(min) : text.range(min, max)
    return it.class === undefined ? text.total(range) : text.ofClass(range, it.class)
  })
  const settle = (isAccepted: boolean) => changeText((yaml) => settleOffer(yaml, path, isAccepted))
  return (
    <>
      <Note tone="warning">{text.wider(limits)}</Note>
      {!readOnly && (
        <div className="pair">
          <button className="button-secondary" onClick={() => settle(true)}>
            {text.accept}
          </button>
          <button className="button-secondary" onClick={() => settle(false)}>
            {text.decline}
          </button>
        </div>
      )}
    </>
  )
}

export function CountRules({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { recipe, collection } = useEditing()
  const classes = keysAt(recipe, [...path, 'classes']).filter((name) => name !== '*')
  const labelled = collection.images.flatMap(
    (it) => confirmedBoxes(collection.itemOf(it), 'count') ?? [],
  )
  const hasTotal = classes.length > 1 || valueAt(recipe, totalPath(path)) !== undefined
  return (
    <>
      {classes.map((name) => (
        <Limits
          key={name}
          count={[...path, 'classes', name, 'expect']}
          labels={{ min: text.fewest(name), max: text.most(name) }}
          set={(yaml, change) => setCount(yaml, [...path, 'classes', name], change)}
        />
      ))}
      {hasTotal && (
        <Limits
          count={totalPath(path)}
          labels={text.total}
          set={(yaml, change) => setTotal(yaml, path, change)}
        />
      )}
      <OfferedRule path={path} />
      {classes.length > 0 && (
        <BorderChoice rule={[...path, 'objects']} good={labelled} otherwise={text.countCut} />
      )}
    </>
  )
}
