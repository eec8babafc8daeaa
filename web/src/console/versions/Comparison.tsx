// Compares any two revisions or drafts of a recipe: in words, by their templates, and as YAML.
import { memo, useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { TemplateFile } from '../../wire.gen.ts'
import { Card, ErrorText, Field } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { draftNumber, isOpen, isRetirement, linkTo, modelLabels, selectorsOf } from './api.ts'
import type { RecipeHistory, TabProps } from './api.ts'
import { ChangeList } from './ChangeList.tsx'
import { changedReferences, diffHunks, lastVersion, type ReferenceChange } from './changes.ts'
import { texts } from './i18n/index.ts'
import { Button } from './parts.tsx'

/** A revision's number, a draft's id, or "none". */
type Key = string

const isRevision = (key: Key) => /^\d{1,9}$/.test(key)

interface Content {
  yaml: string
  templates: TemplateFile[]
  /** Absent if they are not known, as of a closed draft. */
  models?: string
}

const rarely = 60_000

function useContent(recipe: RecipeHistory, key: Key): { content?: Content; error?: string } {
  const isDraft = key !== 'none' && !isRevision(key)
  const draft = useResource(isDraft ? apiURL('/v1/drafts/{id}', { path: { id: key } }) : undefined)
  const proposed = draft.value?.draft.recipes.find((it) => it.name === recipe.name)
  // A draft of model versions alone leaves the recipe as it is.
  let number = isRevision(key) ? Number(key) : undefined
  if (draft.value && !proposed) number = recipe.revisions.find((it) => !isRetirement(it))?.number
  const revision = useResource(
    number
      ? apiURL('/v1/recipes/{name}/revisions/{revision}', {
          path: { name: recipe.name, revision: number },
        })
      : undefined,
    rarely,
  )
  const replacedBy = isDraft ? undefined : recipe.revisions.findLast((it) => it.number > number!)
  const history = useResource(
    replacedBy && apiURL('/v1/activations', { query: { page_size: 1000 } }),
    rarely,
  )

  if (key === 'none') return { content: { yaml: '', templates: [], models: '' } }
  let models: string[] | undefined = modelLabels(recipe.active?.model)
  if (draft.value) {
    const effect = draft.value.effects.find((it) => it.recipe === recipe.name)
    models = effect && modelLabels(effect.draftModel)
  } else if (replacedBy) {
    const activations = history.value?.activations
    const selectors = selectorsOf(revision.value?.recipe)
    models = activations && selectors.map((it) => lastVersion(it, replacedBy, activations))
  }
  const source = proposed ?? revision.value
  return {
    content: source && { ...source, models: models?.toSorted().join(', ') },
    error: draft.error ?? revision.error,
  }
}

const signs = { same: '', removed: '−', added: '+' }

const YamlDiff = memo(function YamlDiff(props: { before: string; after: string; whole: boolean }) {
  const hunks = diffHunks(props.before, props.after, props.whole ? Infinity : 3)
  return hunks.map((hunk, h) => (
    <div key={h} className="versions-diff" lang="en" translate="no">
      {hunk.map(({ kind, before, after, words }, i) => (
        <div key={i} className={kind}>
          <span>{before}</span>
          <span>{after}</span>
          <span>{signs[kind]}</span>
          <code>
            {words.map((it, w) => (it.changed ? <mark key={w}>{it.text}</mark> : it.text))}
          </code>
        </div>
      ))}
    </div>
  ))
})

/** How many changed templates are shown until the user asks for all. */
const fewReferences = 3

function References({ changes }: { changes: ReferenceChange[] }) {
  const text = useTexts(texts).compare
  const [all, setAll] = useState(false)
  const side = (name: string, title: string, digest?: string) => (
    <figure>
      <figcaption>{`${title}: ${name}`}</figcaption>
      {digest ? (
        <img
          loading="lazy"
          alt=""
          src={apiURL('/v1/templates/{sha256}', { path: { sha256: digest } })}
        />
      ) : (
        <p className="muted">{text.noImage}</p>
      )}
    </figure>
  )
  return (
    <>
      {changes.slice(0, all ? undefined : fewReferences).map(({ name, before, after }) => (
        <div key={name} className="versions-pair references">
          {side(name, text.before, before)}
          {side(name, text.after, after)}
        </div>
      ))}
      {!all && changes.length > fewReferences && (
        <div className="button-row">
          <Button onClick={() => setAll(true)}>{text.allImages(changes.length)}</Button>
        </div>
      )}
    </>
  )
}

function Differences({ before, after }: { before: Content; after: Content }) {
  const text = useTexts(texts).compare
  const [whole, setWhole] = useState(false)
  const references = changedReferences(before.templates, after.templates)
  const sameText = before.yaml.trimEnd() === after.yaml.trimEnd()
  return (
    <>
      <ChangeList before={before} after={after} />
      <References changes={references} />
      {!sameText && (
        <details className="versions-yaml">
          <summary>{text.asYaml}</summary>
          {before.yaml && (
            <label className="check">
              <input type="checkbox" checked={whole} onChange={() => setWhole(!whole)} />
              {text.wholeFile}
            </label>
          )}
          <YamlDiff before={before.yaml} after={after.yaml} whole={whole} />
        </details>
      )}
    </>
  )
}

/** What going from one revision to another does to the recipe, in words. */
export function RevisionChanges(props: { recipe: RecipeHistory; from: number; to: number }) {
  const { t } = useApp()
  const before = useContent(props.recipe, `${props.from}`)
  const after = useContent(props.recipe, `${props.to}`)
  const error = before.error ?? after.error
  if (!before.content || !after.content) {
    return error ? <ErrorText error={error} /> : <p className="muted">{t.loading}</p>
  }
  // A rollback does not always bring back the model versions of that time.
  return <ChangeList before={before.content} after={{ ...after.content, models: undefined }} />
}

/** Compares the parameters "from" and "to". Without them, it shows what the draft or the latest revision changes. */
export function Comparison({ recipe, params, base }: TabProps & { base?: number }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const numbers = recipe.revisions.filter((it) => !isRetirement(it)).map((it) => it.number)
  const to = params.to ?? params.draft ?? `${numbers[0] ?? recipe.drafts[0]?.id ?? 'none'}`
  const limit = isRevision(to) ? Number(to) - 1 : (base ?? Infinity)
  const from = params.from ?? `${numbers.find((it) => it <= limit) ?? 'none'}`
  const before = useContent(recipe, from)
  const after = useContent(recipe, to)

  const drafts = recipe.drafts.filter(isOpen).map((it) => it.id)
  const keys = [...new Set([...drafts, ...numbers.map(String), from, to])]
  const titleOf = (key: Key) => {
    if (key === 'none') return text.compare.nothing
    if (!isRevision(key)) return text.draft(draftNumber(recipe, key))
    const number = Number(key)
    return number === recipe.revisions[0]?.number
      ? text.activeRevision(number)
      : text.revision(number)
  }
  const select = (name: 'from' | 'to', label: string, value: Key) => {
    const choose = (key: Key) =>
      location.replace(linkTo(recipe.name, 'revisions', { ...params, from, to, [name]: key }))
    return (
      <Field label={label}>
        <select value={value} onChange={(event) => choose(event.target.value)}>
          {keys.map((key) => (
            <option key={key} value={key}>
              {titleOf(key)}
            </option>
          ))}
        </select>
      </Field>
    )
  }
  const error = before.error ?? after.error
  return (
    <Card title={text.compare.title}>
      <div className="versions-pair">
        {select('from', text.compare.before, from)}
        {select('to', text.compare.after, to)}
      </div>
      <ErrorText error={error} />
      {before.content && after.content ? (
        <Differences before={before.content} after={after.content} />
      ) : (
        !error && <p className="muted">{t.loading}</p>
      )}
    </Card>
  )
}
