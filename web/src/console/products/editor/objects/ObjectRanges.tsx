// The ranges in which the measures of a good object lie (ADR 0180).
import { Fragment } from 'react'
import { NodeText } from '../../../../problems/NodeText.tsx'
import { Fold } from '../../../../ui/Fold.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { describeProblem, useEditing } from '../context.ts'
import { Input } from '../controls.tsx'
import { fieldOf, listAt, type Shape } from '../recipe.ts'
import { classesOf } from '../tools/sort/classes.ts'
import { valueAt, type Path } from '../yamlEdit.ts'
import { texts } from './i18n/index.ts'
import { rangeKeys, rangeOf, setRange, toolOf, type RangeKey } from './rules.ts'

/** A person can type these. The other ranges are shown only if teaching has measured them. */
const sizeKeys = ['area_px', 'length_px']

function Entry({ path, title }: { path: Path; title?: string }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const keys = (Object.keys(rangeKeys) as RangeKey[]).filter(
    (key) => sizeKeys.includes(key) || valueAt(recipe, [...path, key]),
  )
  return (
    <div className="object-ranges" role="group" aria-label={title ?? text.ranges}>
      <b>{title}</b>
      {text.ends.map((end) => (
        <span key={end} className="muted">
          {end}
        </span>
      ))}
      {keys.map((key) => {
        const ends = rangeOf(recipe, path, key)
        const set = (end: number, typed: string) =>
          changeText(
            (yaml) => setRange(yaml, path, key, ends.with(end, typed ? Number(typed) : undefined)),
            fieldOf([...path, key]),
          )
        return (
          <Fragment key={key}>
            <span>{text.measures[key]}</span>
            {ends.map((limit, end) => (
              <Input
                key={end}
                type="number"
                step={key === 'solidity' ? 0.01 : 1}
                aria-label={`${text.measures[key]}: ${text.ends[end]}`}
                placeholder={text.anySize}
                value={String(limit ?? '')}
                onText={(typed) => set(end, typed)}
              />
            ))}
          </Fragment>
        )
      })}
    </div>
  )
}

/** The ranges of a region that stands for each object. A classifier has an entry for each class that may pass. */
export function ObjectRanges({ region }: { region: Shape }) {
  const { recipe } = useEditing()
  const list = [...region.path, 'each', 'ranges']
  const classes = classesOf(recipe, toolOf(recipe, region))
  const demand = valueAt(recipe, [...region.path, 'demand'])
  const entries = listAt(recipe, list).flatMap((entry, i) => {
    const number = valueAt(entry, ['number'])
    const sorted = classes.find((it) => it.number === number)
    const mayPass = demand ? sorted?.name === demand : sorted?.pass
    return !number || mayPass ? [{ path: [...list, i], title: sorted?.name }] : []
  })
  return <RangeList {...{ list, entries }} />
}

/** The given entries of the key `ranges` at the path `list`. */
export function RangeList(props: { list: Path; entries: { path: Path; title?: string }[] }) {
  const { list, entries } = props
  const text = useTexts(texts)
  const { recipe, problems } = useEditing()
  const hasRanges = listAt(recipe, list).length > 0
  const problem = problems.find(({ field }) => field?.startsWith(fieldOf(list)))
  return (
    <>
      <Fold title={hasRanges ? text.ranges : text.noRanges}>
        <p className="muted">{text.rangesHint}</p>
        {(hasRanges ? entries : [{ path: [...list, 0] }]).map((entry) => (
          <Entry key={fieldOf(entry.path)} {...entry} />
        ))}
      </Fold>
      {problem && (
        <p className="error">
          <NodeText>{describeProblem(problem, false)}</NodeText>
        </p>
      )}
    </>
  )
}
