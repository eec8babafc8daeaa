// The form that chooses the measured values which the PLC receives with each verdict.
import { useApp } from '../../../app/context.ts'
import { characteristicName, formatReading } from '../../../details/values.ts'
import { NodeText } from '../../../problems/NodeText.tsx'
import { Field } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { describeProblem, resultsOf, useEditing, type Editing } from './context.ts'
import { texts } from './i18n/index.ts'
import { listAt, regionTexts, setPlcValue, textAt } from './recipe.ts'

/** Mirrors inspection.MaxPLCValues. */
const maxValues = 8

interface Choice {
  region: string
  value: string
  view?: string
  /** The measurement in the image that is shown, such as "4.02 mm". */
  reading?: string
}

const idOf = ({ region, value, view }: Choice) => region && JSON.stringify([region, value, view])

/** Lists the numbers that the checks can measure, with those of the image that is shown. A region that is in several views has a choice for each view. */
function measuredChoices({ recipe, tried, response, template }: Editing): Choice[] {
  const views = listAt(recipe, ['views']).map(String)
  return regionTexts(recipe, 'name').flatMap((name, i) => {
    const needsView = views.length > 1 && !textAt(recipe, ['regions', i, 'view'])
    const numbers = resultsOf(tried, name).flatMap(({ name: region, tool, values }) => {
      const measured = values.filter(({ number }) => number !== undefined)
      // The whole image of a classifier has no tool, and the numbers of objects belong to their region.
      const ofTool = textAt(recipe, ['regions', i, 'each', 'of'])
        ? undefined
        : response?.tools[tool]
      const names = ofTool?.numberNames ?? measured.map((it) => it.name)
      return names.map((value): Choice => {
        const found = measured.find((it) => it.name === value)
        return { region, value, reading: found && formatReading(found) }
      })
    })
    if (!needsView) return numbers
    return views.flatMap((view) =>
      numbers.map((it) => ({
        ...it,
        view,
        reading: view === template.key ? it.reading : undefined,
      })),
    )
  })
}

export function PlcValues() {
  const text = useTexts(texts).plcValues
  const editing = useEditing()
  const choices = measuredChoices(editing)
  const listed = listAt(editing.recipe, ['plc_values']).length
  const canAdd = listed < maxValues && choices.length > 0 && !editing.readOnly
  if (listed === 0 && !canAdd) return !editing.readOnly && <p className="muted">{text.nothing}</p>
  return (
    <>
      <p className="muted">{text.hint}</p>
      <div className="pair">
        {Array.from({ length: canAdd ? listed + 1 : listed }, (_, position) => (
          <PlcValue key={position} position={position} choices={choices} />
        ))}
      </div>
    </>
  )
}

function PlcValue({ position, choices }: { position: number; choices: Choice[] }) {
  const { t } = useApp()
  const text = useTexts(texts).plcValues
  const { recipe, problems, changeText } = useEditing()
  const of = (key: string) => textAt(recipe, ['plc_values', position, key])
  const chosen = { region: of('region'), value: of('value'), view: of('view') || undefined }
  const find = (id: string) => choices.find((it) => idOf(it) === id)
  const measured = find(idOf(chosen))
  const problem = problems.find(({ field }) => field.startsWith(`plc_values[${position}]`))
  const choose = (it?: Choice) => {
    const entry = it && { region: it.region, value: it.value, ...(it.view && { view: it.view }) }
    changeText((yaml) => setPlcValue(yaml, position, entry))
  }
  return (
    <div className="setting">
      <Field
        label={text.position(position)}
        hint={measured?.reading && text.reading(measured.reading)}
      >
        <select value={idOf(chosen)} onChange={({ target }) => choose(find(target.value))}>
          <option value="">{text.unused}</option>
          {(measured || !chosen.region ? choices : [chosen, ...choices]).map((it) => (
            <option key={idOf(it)} value={idOf(it)}>
              {[characteristicName(it.region, it.value, t), it.view].filter(Boolean).join(' · ')}
            </option>
          ))}
        </select>
      </Field>
      {problem && (
        <p className="error">
          <NodeText>{describeProblem(problem, false)}</NodeText>
        </p>
      )}
    </div>
  )
}
