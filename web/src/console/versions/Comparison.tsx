// Compares any two releases or drafts of a product: in words, by their templates, and as YAML.
import { memo, useState } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { Release, TemplateFile } from '../../wire.gen.ts'
import { Card, Checkbox, ErrorText, Field } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { draftNumber, isOpen, isRetirement, linkTo, modelLabels } from './api.ts'
import type { RecipeHistory, TabProps } from './api.ts'
import { ChangeList } from './ChangeList.tsx'
import { changedReferences, diffHunks, type ReferenceChange } from './changes.ts'
import { texts } from './i18n/index.ts'
import { Button } from './parts.tsx'

/** A release as in "v3", a draft's id, or "none". */
type Key = string

export const keyOf = ({ number }: Release) => `v${number}`

export const modelsOf = ({ models }: Release) => models.flatMap(modelLabels).sort().join(', ')

const releaseOf = ({ releases }: RecipeHistory, key: Key) =>
  releases?.find((it) => key === keyOf(it))

interface Content {
  yaml: string
  templates: TemplateFile[]
  /** Absent if they are not known, as of a closed draft. */
  models?: string
}

const rarely = 60_000

function useContent(recipe: RecipeHistory, key: Key): { content?: Content; error?: string } {
  const release = releaseOf(recipe, key)
  const isDraft = !/^(none|v\d{1,9})$/.test(key)
  const draft = useResource(isDraft ? apiURL('/v1/drafts/{id}', { path: { id: key } }) : undefined)
  const proposed = draft.value?.draft.recipes.find((it) => it.name === recipe.name)
  // A draft of model versions alone leaves the recipe as it is.
  let number = release?.revision
  if (draft.value && !proposed) number = recipe.revisions.find((it) => !isRetirement(it))?.number
  const revision = useResource(
    number
      ? apiURL('/v1/recipes/{name}/revisions/{revision}', {
          path: { name: recipe.name, revision: number },
        })
      : undefined,
    rarely,
  )

  if (key === 'none') return { content: { yaml: '', templates: [], models: '' } }
  const effect = draft.value?.effects.find((it) => it.recipe === recipe.name)
  const models = release
    ? modelsOf(release)
    : effect && modelLabels(effect.draftModel).sort().join(', ')
  const source = proposed ?? revision.value
  return {
    content: source && { ...source, models },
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
        <Fold title={text.asYaml}>
          {before.yaml && (
            <Checkbox label={text.wholeFile} checked={whole} onChange={() => setWhole(!whole)} />
          )}
          <YamlDiff before={before.yaml} after={after.yaml} whole={whole} />
        </Fold>
      )}
    </>
  )
}

/** What going from one release to another does to the product, in words. */
export function ReleaseChanges(props: { recipe: RecipeHistory; from: Release; to: Release }) {
  const { t } = useApp()
  const before = useContent(props.recipe, keyOf(props.from))
  const after = useContent(props.recipe, keyOf(props.to))
  const error = before.error ?? after.error
  if (!before.content || !after.content) {
    return error ? <ErrorText error={error} /> : <p className="muted">{t.loading}</p>
  }
  return <ChangeList before={before.content} after={after.content} />
}

/** Compares the parameters "from" and "to". Without them, it shows what the draft or the latest release changes. */
export function Comparison({ recipe, params, base }: TabProps & { base?: number }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const releases = recipe.releases?.filter((it) => !it.retired) ?? []
  const to =
    params.to ?? params.draft ?? releases.map(keyOf).at(0) ?? recipe.drafts[0]?.id ?? 'none'
  const shown = releaseOf(recipe, to)
  const earlier = releases.find((it) =>
    shown ? it.number < shown.number : it.revision <= (base ?? Infinity),
  )
  const from = params.from ?? (earlier ? keyOf(earlier) : 'none')
  const before = useContent(recipe, from)
  const after = useContent(recipe, to)

  if (!recipe.releases) return null
  const drafts = recipe.drafts.filter(isOpen).map((it) => it.id)
  const keys = [...new Set([...drafts, ...releases.map(keyOf), from, to])]
  const titleOf = (key: Key) => {
    if (key === 'none') return text.compare.nothing
    const release = releaseOf(recipe, key)
    if (!release) return text.draft(draftNumber(recipe, key))
    return text[release === recipe.releases![0] ? 'activeVersion' : 'version'](release.number)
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
