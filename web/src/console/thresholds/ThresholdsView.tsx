import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import type { Params } from '../../app/route.ts'
import { languageTag } from '../../i18n/index.ts'
import { api } from './api.ts'
import { Editor } from './Editor.tsx'
import type { GetScoresResponse, Recipe, SaveThresholdsResponse } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import './style.css'

interface ViewProps {
  recipe: Recipe
  /** class: NAME or TOOL/NAME. last: how many parts. */
  params: Params
  onParams(params: Params): void
  canSave: boolean
  onSaved(): void
}

/** A product's tab "Thresholds". */
export function ThresholdsView({ recipe, params, onParams, canSave, onSaved }: ViewProps) {
  const { language, operator } = useApp()
  const text = useTexts(texts)
  const [reloadCount, setReloadCount] = useState(0)
  const reload = () => {
    setReloadCount((n) => n + 1)
    onSaved()
  }
  const tools = [['', recipe] as const, ...Object.entries(recipe.tools)]
  const classes = tools
    .flatMap(([tool, { classes: rules }]) =>
      Object.entries(rules)
        .filter(([, rule]) => !rule.ignore)
        .map(([key, { labels }]) => {
          const label = key === '*' ? text.wildcard : (labels[languageTag(language)] ?? key)
          return tool ? [`${tool}/${key}`, `${tool}: ${label}`] : [key, label]
        }),
    )
    .sort()
  const [firstClass] = useState(classes.at(0)?.[0]) // somebody else's new class must not take its place
  const name = params.class ?? firstClass ?? classes.at(0)?.[0]
  const last = params.last ?? '1000'
  if (!name) return <p className="muted">{text.noClass}</p>
  return (
    <div className="thresholds">
      <div className="controls">
        <label>
          {text.class}
          <select
            value={name}
            onChange={({ target }) => onParams({ ...params, class: target.value })}
          >
            {!classes.some(([key]) => key === name) && <option>{name}</option>}
            {classes.map(([key, title]) => (
              <option key={key} value={key}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <label>
          {text.last}
          <select
            value={last}
            onChange={({ target }) => onParams({ ...params, last: target.value })}
          >
            {[...new Set(['100', '1000', '10000', last])].map((n) => (
              <option key={n}>{n}</option>
            ))}
          </select>
        </label>
        <button className="button-secondary" onClick={reload}>
          {text.reload}
        </button>
      </div>
      <Scores key={name} {...{ recipe, name, last, reloadCount, reload, operator, canSave }} />
    </div>
  )
}

interface Props {
  recipe: Recipe
  name: string
  last: string
  reloadCount: number
  reload(): void
  operator: string
  canSave: boolean
}

/** Loads on request only: figures must not change while somebody weighs them. */
function Scores({ recipe, name, last, reloadCount, reload, operator, canSave }: Props) {
  const { t } = useApp()
  const text = useTexts(texts)
  const [{ report, error }, setState] = useState<{ report?: GetScoresResponse; error?: string }>({})
  const [saved, setSaved] = useState<SaveThresholdsResponse>()
  useEffect(() => {
    let cancelled = false
    void api
      .scores(recipe.ref.name, name, last)
      .then(
        (report) => ({ report, error: undefined }),
        (error: Error) => ({ error: error.message }),
      )
      .then((next) => cancelled || setState((was) => ({ ...was, ...next })))
    return () => {
      cancelled = true
    }
  }, [recipe.ref.name, name, last, reloadCount, operator])
  const leftOut = (['otherModel', 'otherSettings', 'notJudged'] as const).flatMap((reason) =>
    report?.[reason] ? [text[reason](report[reason])] : [],
  )
  return (
    <>
      {error && (
        <p className="worse" role="alert">
          {error}
        </p>
      )}
      {!error && (
        <p className="muted">
          {report ? describeBasis(report, text) : t.loading}
          {leftOut.length > 0 && <b> {text.leftOut(leftOut)}</b>}
        </p>
      )}
      {saved && <SaveResult saved={saved} />}
      {report && (
        <Editor
          key={saved?.revision}
          report={report}
          reportAt={recipe.reportAt}
          operator={operator}
          canSave={canSave}
          onSaved={(response) => {
            setSaved(response)
            reload()
          }}
        />
      )}
    </>
  )
}

function describeBasis({ recipe, model, parts }: GetScoresResponse, text: typeof texts.en): string {
  return text.basis(recipe.revision, `${model.name}@${model.version}`, parts)
}

function SaveResult({ saved }: { saved: SaveThresholdsResponse }) {
  const text = useTexts(texts)
  useEffect(() => {
    document.querySelector('.thresholds')?.closest('.sheet')?.scrollTo(0, 0)
  }, [saved])
  return (
    <p className="better" role="alert">
      {text.saved(saved.revision)}
      {saved.warning && <strong lang="en"> {saved.warning}</strong>}
    </p>
  )
}
