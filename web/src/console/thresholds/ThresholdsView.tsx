import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { navigate } from '../../app/route.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import { languageTag, type Texts } from '../../i18n/index.ts'
import { usePolled } from '../../ui/hooks.ts'
import { api } from './api.ts'
import { Editor } from './Editor.tsx'
import type { GetScoresResponse, Recipe, SaveThresholdsResponse } from '../../wire.gen.ts'
import './style.css'

/** The view at "#thresholds/RECIPE?class=NAME&last=N". */
export default function ThresholdsView({ route, identity, operator }: ViewProps) {
  const { t, language } = useApp()
  const [reloadCount, setReloadCount] = useState(0)
  const reload = () => setReloadCount((n) => n + 1)
  const { value: recipes, error } = usePolled(api.recipes, 30_000, `${reloadCount} ${operator}`)
  const recipe = recipes?.find((listed) => !route.path || listed.ref.name === route.path)
  const classes = Object.entries(recipe?.classes ?? {})
    .filter(([, rule]) => !rule.ignore)
    .map(([key]) => key)
    .sort()
  const name = route.params.class ?? classes[0]
  const last = route.params.last ?? '1000'
  const open = (to = '', params = {}) =>
    navigate(`thresholds/${encodeURIComponent(to)}`, { last: route.params.last, ...params })
  const title = (key: string) =>
    key === '*'
      ? t.thresholds.wildcard
      : (recipe?.classes[key].labels[languageTag(language)] ?? key)
  return (
    <main className="thresholds">
      <div className="controls">
        <h1 className="grow">{t.thresholds.title}</h1>
        <label>
          {t.thresholds.recipe}
          <select value={recipe?.ref.name ?? ''} onChange={(event) => open(event.target.value)}>
            {!recipe && <option />}
            {recipes?.map((listed) => (
              <option key={listed.ref.name}>{listed.ref.name}</option>
            ))}
          </select>
        </label>
        <label>
          {t.thresholds.class}
          <select
            value={name}
            onChange={(event) => open(recipe?.ref.name, { class: event.target.value })}
          >
            {!classes.includes(name) && <option>{name}</option>}
            {classes.map((key) => (
              <option key={key} value={key}>
                {title(key)}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t.thresholds.last}
          <select
            value={last}
            onChange={(event) => open(recipe?.ref.name, { class: name, last: event.target.value })}
          >
            {[...new Set(['100', '1000', '10000', last])].map((n) => (
              <option key={n}>{n}</option>
            ))}
          </select>
        </label>
        <button className="button-secondary" onClick={reload}>
          {t.thresholds.reload}
        </button>
      </div>
      {error && (
        <p className="worse" role="alert">
          {error}
        </p>
      )}
      {recipe && name ? (
        <Scores
          key={`${recipe.ref.name}/${name}`}
          {...{ recipe, name, last, reloadCount, reload, operator }}
          canSave={canChangeRecipes(identity)}
        />
      ) : (
        <p className="muted">{recipes ? t.thresholds.noRecipe : t.loading}</p>
      )}
    </main>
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
  const [{ report, error }, setState] = useState<{ report?: GetScoresResponse; error?: string }>({})
  const [saved, setSaved] = useState<SaveThresholdsResponse>()
  useEffect(() => {
    let cancelled = false
    void api
      .scores(recipe.ref.name, name, last)
      .then(
        (report) => ({ report }),
        (error: Error) => ({ error: error.message }),
      )
      .then((next) => cancelled || setState(next))
    return () => {
      cancelled = true
    }
  }, [recipe.ref.name, name, last, reloadCount, operator])
  const leftOut = (['otherModel', 'otherSettings', 'notJudged'] as const).flatMap((reason) =>
    report?.[reason] ? [t.thresholds[reason](report[reason])] : [],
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
          {report ? describeBasis(report, t) : t.loading}
          {leftOut.length > 0 && <b> {t.thresholds.leftOut(leftOut)}</b>}
        </p>
      )}
      {saved && <SaveResult saved={saved} />}
      {report && (
        <Editor
          key={report.recipe.digest + report.model.digest}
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

function describeBasis({ recipe, model, parts }: GetScoresResponse, t: Texts): string {
  return t.thresholds.basis(recipe.revision, `${model.name}@${model.version}`, parts)
}

function SaveResult({ saved }: { saved: SaveThresholdsResponse }) {
  const { t } = useApp()
  useEffect(() => {
    document.querySelector('.thresholds')?.scrollTo(0, 0)
  }, [saved])
  return (
    <p className="better" role="alert">
      {t.thresholds.saved(saved.revision)}
    </p>
  )
}
