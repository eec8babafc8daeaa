import { useState, type FormEvent } from 'react'
import { useApp } from '../app/context.ts'
import { navigate, type Filter } from '../app/route.ts'
import { decisionFilters, paramsOf } from '../state/lists.ts'
import { Dialog } from '../ui/Dialog.tsx'

export const filterVerdicts = ['FAIL', 'REVIEW', 'UNDETERMINED', 'PASS'] as const

const textFields = ['line', 'station', 'recipe', 'class', 'lot', 'field'] as const
type TextField = (typeof textFields)[number]

export function FilterDialog({ onClose }: { onClose(): void }) {
  const { snapshot, t } = useApp()
  const { scope } = snapshot
  const [filter, setFilter] = useState(scope.filter)

  const bind = (field: keyof Filter, alsoSet: Filter = {}) => ({
    value: filter[field] ?? '',
    onChange: (event: { target: { value: string } }) =>
      setFilter({ ...filter, ...alsoSet, [field]: event.target.value }),
  })
  const nameAndValue = { pattern: '[^=]+=.*\\S.*', placeholder: t.fieldExample, title: t.fieldHint }
  const apply = (applied: Filter) => {
    onClose()
    navigate(scope.list, paramsOf({ ...scope, filter: applied }))
  }
  const submit = (event: FormEvent) => {
    event.preventDefault()
    apply(filter)
  }

  return (
    <Dialog title={t.filter} onClose={onClose} className="small">
      <form className="filter-form" onSubmit={submit}>
        {textFields.map((field) => (
          <div key={field}>
            <label>
              {t[field]}
              <input
                list={`known-${field}`}
                autoCapitalize="none"
                {...(field === 'field' && nameAndValue)}
                {...bind(field)}
              />
            </label>
            <Suggestions field={field} />
          </div>
        ))}
        <label>
          {t.day}
          <input type="date" {...bind('day', { from: '', to: '' })} />
        </label>
        <label>
          {t.verdict}
          <select {...bind('verdict')}>
            <option value="">{t.lists.results}</option>
            {filterVerdicts.map((verdict) => (
              <option key={verdict} value={verdict}>
                {t.verdicts[verdict]}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t.interlock}
          <select {...bind('interlock')}>
            <option value="">{t.lists.results}</option>
            {Object.entries(t.interlockAnswers).map(([answer, title]) => (
              <option key={answer} value={answer}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t.decision}
          <select {...bind('decision')}>
            <option value="">{t.lists.results}</option>
            {decisionFilters.map((decision) => (
              <option key={decision} value={decision}>
                {t.decisions[decision]}
              </option>
            ))}
          </select>
        </label>
        <button type="button" className="button-secondary" onClick={() => apply({})}>
          {t.reset}
        </button>
        <button className="button-primary">{t.apply}</button>
      </form>
    </Dialog>
  )
}

/** The values that a field has in the loaded list. */
function Suggestions({ field }: { field: TextField }) {
  const { snapshot, classLabel } = useApp()
  const labels = new Map<string, string>()
  for (const item of snapshot.queue.items) {
    if (field === 'class') {
      for (const defect of item.defects) labels.set(defect.class, classLabel(item, defect.class))
      continue
    }
    const { key, frame } = item.result
    if (field === 'field') {
      for (const pair of Object.entries(frame?.fields ?? {})) labels.set(pair.join('='), '')
      continue
    }
    const value = field === 'line' || field === 'station' ? key?.[field] : frame?.[field]
    if (value) labels.set(value, value)
  }

  const values = [...labels.keys()].filter(Boolean).sort()
  return (
    <datalist id={`known-${field}`}>
      {values.map((value) => (
        <option key={value} value={value} label={labels.get(value)} />
      ))}
    </datalist>
  )
}
