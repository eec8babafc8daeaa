import { useEffect, useState } from 'react'
import { useStation } from '../app/context.ts'
import { usePolled } from '../ui/hooks.ts'
import { go } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { api, type ListedRecipe, type Report, type Saved } from './api.ts'
import { Editor } from './Editor.tsx'
import './style.css'
import { useText } from './text.ts'

/** The view at "#thresholds/RECIPE?class=NAME&last=N". */
export function ThresholdsView({ route, me, who }: ViewProps) {
  const x = useText(),
    { language, t } = useStation(),
    [loads, setLoads] = useState(0),
    reload = () => setLoads((n) => n + 1)
  const { value: recipes, error } = usePolled(api.recipes, 30_000, `${loads} ${who}`)
  const recipe = recipes?.find((r) => !route.path || r.ref.name === route.path)
  const classes = Object.entries(recipe?.classes ?? {})
    .filter(([, rule]) => !rule.ignore)
    .map(([key]) => key)
    .sort()
  const name = route.params.class ?? classes[0],
    last = route.params.last ?? '1000'
  const open = (to = '', params = {}) =>
    go(`thresholds/${encodeURIComponent(to)}`, { last: route.params.last, ...params })
  const title = (key: string) =>
    key === '*'
      ? x.wildcard
      : (recipe?.classes[key].labels[language === 'zh' ? 'zh-CN' : 'en'] ?? key)
  return (
    <main className="thresholds">
      <div className="controls">
        <h1 className="grow">{x.title}</h1>
        <label>
          {x.recipe}
          <select value={recipe?.ref.name ?? ''} onChange={(e) => open(e.target.value)}>
            {!recipe && <option />}
            {recipes?.map((r) => (
              <option key={r.ref.name}>{r.ref.name}</option>
            ))}
          </select>
        </label>
        <label>
          {x.class}
          <select value={name} onChange={(e) => open(recipe?.ref.name, { class: e.target.value })}>
            {!classes.includes(name) && <option>{name}</option>}
            {classes.map((key) => (
              <option key={key} value={key}>
                {title(key)}
              </option>
            ))}
          </select>
        </label>
        <label>
          {x.last}
          <select
            value={last}
            onChange={(e) => open(recipe?.ref.name, { class: name, last: e.target.value })}
          >
            {[...new Set(['100', '1000', '10000', last])].map((n) => (
              <option key={n}>{n}</option>
            ))}
          </select>
        </label>
        <button className="plain" onClick={reload}>
          {x.reload}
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
          {...{ recipe, name, last, loads, reload, who }}
          maySave={['engineer', 'admin', 'local'].includes(me.role) && !me.lines?.length}
        />
      ) : (
        <p className="dim">{recipes ? x.noRecipe : t.loading}</p>
      )}
    </main>
  )
}

interface Props {
  recipe: ListedRecipe
  name: string
  last: string
  loads: number
  reload(): void
  who: string
  maySave: boolean
}

/** Loads on request only: figures must not change while somebody weighs them. */
function Scores({ recipe, name, last, loads, reload, who, maySave }: Props) {
  const x = useText(),
    { t } = useStation()
  const [{ report, error }, setState] = useState<{ report?: Report; error?: string }>({}),
    [saved, setSaved] = useState<Saved>()
  useEffect(() => {
    let over = false
    void api
      .scores(recipe.ref.name, name, last)
      .then(
        (report) => ({ report }),
        (e: Error) => ({ error: e.message }),
      )
      .then((next) => over || setState(next))
    return () => {
      over = true
    }
  }, [recipe.ref.name, name, last, loads, who])
  const leftOut = (['otherModel', 'otherSettings', 'notJudged'] as const).flatMap((why) =>
    report?.[why] ? [x[why](report[why])] : [],
  )
  return (
    <>
      {error && (
        <p className="worse" role="alert">
          {error}
        </p>
      )}
      {!error && (
        <p className="dim">
          {report
            ? x.basis(
                report.recipe.revision,
                `${report.model.name}@${report.model.version}`,
                report.parts,
              )
            : t.loading}
          {leftOut.length > 0 && <b> {x.leftOut(leftOut)}</b>}
        </p>
      )}
      {saved && <SaveResult saved={saved} />}
      {report && (
        <Editor
          key={report.recipe.digest + report.model.digest}
          report={report}
          lowest={recipe.reportAt}
          who={who}
          maySave={maySave}
          onSaved={(s) => {
            setSaved(s)
            if (s.written.length) reload()
          }}
        />
      )}
    </>
  )
}

function SaveResult({ saved }: { saved: Saved }) {
  const x = useText(),
    complete = saved.revision > 0 && saved.problems.length === 0
  useEffect(() => {
    document.querySelector('.thresholds')?.scrollTo(0, 0)
  }, [saved])
  return (
    <section role="alert">
      <p className={complete ? 'better' : 'worse'}>
        {saved.written.length === 0
          ? x.notSaved
          : `${x.savedOn(saved.written)} ${saved.revision ? x.inForce(saved.revision) : x.notInForce}`}
      </p>
      {saved.problems.map((p) => (
        <p key={p} lang="en">
          {p}
        </p>
      ))}
      {saved.problems.length > 0 && (
        <>
          <p>{x.byHand(saved.file)}</p>
          <pre>{saved.lines}</pre>
        </>
      )}
    </section>
  )
}
