import { useEffect, useState } from 'react'
import { messageOf } from '../../api/errors.ts'
import { useApp } from '../../app/context.ts'
import type { Params } from '../../app/route.ts'
import { formatModels, languageTag } from '../../i18n/index.ts'
import { ChangeWarnings, type Changed } from '../../problems/Warnings.tsx'
import type { Recipe } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { readScores, type Report } from './api.ts'
import { Editor } from './Editor.tsx'
import './style.css'

interface Props {
  recipe: Recipe
  /** The id of the draft whose scores are shown. */
  draft?: string
  /** The scores are read again when this changes. */
  evidence: string
  /** class: NAME or TOOL/NAME. last: how many of the line's parts. */
  params: Params
  onParams(params: Params): void
  canSave: boolean
  /** Gets the draft that has the new thresholds, or nothing once they are released. */
  onSaved(draft?: string): void
}

/** The line's parts are not polled, because figures must not change while somebody weighs them. */
function useScores(recipe: string, last: string, draft: string | undefined, evidence: string) {
  const { operator } = useApp()
  const [reloads, setReloads] = useState(0)
  const [state, setState] = useState<{ report?: Report; error?: string }>({})
  useEffect(() => {
    let cancelled = false
    void readScores(recipe, last, draft)
      .then(
        (report) => ({ report, error: undefined }),
        (error: Error) => ({ error: messageOf(error) }),
      )
      .then((next) => cancelled || setState((was) => ({ ...was, ...next })))
    return () => {
      cancelled = true
    }
  }, [recipe, last, draft, evidence, reloads, operator])
  return { ...state, reload: () => setReloads((n) => n + 1) }
}

/** The chart of a product's scores, in which an engineer drags the thresholds. */
export function ThresholdsView({
  recipe,
  draft,
  evidence,
  params,
  onParams,
  canSave,
  onSaved,
}: Props) {
  const { t, language, operator } = useApp()
  const text = useTexts(texts)
  const last = params.last ?? '1000'
  const { report, error, reload } = useScores(recipe.ref.name, last, draft, evidence)
  const [released, setReleased] = useState<{ count: number; changed?: Changed }>({ count: 0 })
  const [firstClass, setFirstClass] = useState<string>() // somebody else's new class must not take its place
  if (!report?.classes.length) return <ErrorText error={error} />
  const scores =
    report.classes.find((it) => it.class === (params.class ?? firstClass)) ?? report.classes[0]
  if (!firstClass) setFirstClass(scores.class)

  const titleOf = (name: string) => {
    const [, tool, key] = /^(?:([^/]*)\/)?(.*)$/s.exec(name)!
    const rules = (recipe.tools[tool] ?? recipe).classes
    const wildcard = Object.keys(rules).length > 1 ? text.otherClasses : text.wildcard
    const label = key === '*' ? wildcard : (rules[key]?.labels[languageTag(language)] ?? key)
    return tool ? `${tool}: ${label}` : label
  }
  const select = (name: 'class' | 'last', value: string, options: string[][]) => (
    <label>
      {text[name]}
      <select
        value={value}
        onChange={({ target }) => onParams({ ...params, [name]: target.value })}
      >
        {options.map(([key, title = key]) => (
          <option key={key} value={key}>
            {title}
          </option>
        ))}
      </select>
    </label>
  )
  const onReleased = (changed: Changed) => {
    setReleased({ count: released.count + 1, changed })
    reload()
    onSaved()
  }
  return (
    <div className="thresholds">
      {report.classes.length > 1 && (
        <div className="controls">
          {select(
            'class',
            scores.class,
            report.classes.map((it) => [it.class, titleOf(it.class)]),
          )}
        </div>
      )}
      <ErrorText error={error} />
      {released.count > 0 && !draft && (
        <Note tone="good">
          <p role="status">{text.saved}</p>
        </Note>
      )}
      <ChangeWarnings of={released.changed} />
      {/* A threshold that was dragged for one model means nothing for another. */}
      <Editor
        key={`${scores.class} ${report.model.digest} ${released.count}`}
        {...{ report, scores, operator, canSave, onReleased }}
        reportAt={recipe.reportAt}
        onDraft={onSaved}
      >
        <p>{text.basis(formatModels(report.model, t))}</p>
        <div className="controls">
          {select(
            'last',
            last,
            [...new Set(['100', '1000', '10000', last])].map((n) => [n]),
          )}
          <button className="button-secondary" onClick={reload}>
            {text.reload}
          </button>
        </div>
      </Editor>
    </div>
  )
}
