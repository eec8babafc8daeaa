import { useEffect, useMemo, useState, type ReactNode } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { withoutKeys } from '../../problems/pageWords.ts'
import type { UnfinishedProduct } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { go, isOpen, linkTo, modelLabels, type TabProps } from '../versions/api.ts'
import { Editor } from './editor/Editor.tsx'
import { editKey, forget, useHistories } from './editor/edits.ts'
import { SavingContext, type Saving } from './editor/SaveButton.tsx'
import { finishProduct, useUnfinished } from './editor/unfinished.ts'
import { texts } from './i18n/index.ts'
import { DiscardDialog, NotKept } from './UnfinishedNotes.tsx'

/** Stands for the saved recipe of a product that is not created yet. */
const nothing = { yaml: '', templates: [], models: [], base: 0 }

interface Props extends TabProps {
  notes: ReactNode
  /** What the node has of the product, if it is begun but not created yet. */
  unfinished?: UnfinishedProduct
}

/** Opens the editor on the active revision, on the draft that the parameter "draft" names, or on a new product. */
export function ChecksTab({ recipe, user, params, reload, ...props }: Props) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { name } = recipe
  const key = editKey(user.identity.name, name, params.draft)
  const isEdited = Boolean(useHistories()[key]?.present)
  const owner = { key, name, by: user.by }
  const unfinished = useUnfinished(owner, props.unfinished, !recipe.active && !params.draft)
  const beginning = unfinished?.kept!.beginning
  const [asksToDiscard, setAsksToDiscard] = useState(false)
  const current = useResource(
    recipe.active &&
      apiURL('/v1/recipes/{name}/revisions/{revision}', { path: { name, revision: 0 } }),
  )
  useEffect(current.reload, [recipe.active?.ref.revision])
  const opened = useResource(
    params.draft && apiURL('/v1/drafts/{id}', { path: { id: params.draft } }),
    30_000,
  )
  const draft = opened.value?.draft
  const active = current.value && { ...current.value, revision: current.value.recipe.ref.revision }
  const proposed = draft?.recipes.find((it) => it.name === name)

  // A draft may have only a model version, which the active text then gets.
  const source = proposed ?? (params.draft && !draft ? undefined : current.value)
  const loaded = source && {
    yaml: source.yaml,
    templates: source.templates.map(({ name: file, sha256 }) => ({ name: file, sha256 })),
    models: draft?.models.map((model) => `${model.name}@${model.version}`) ?? [],
    base: proposed?.base ?? active!.revision,
  }
  const content = JSON.stringify(loaded)
  const stored = useMemo(() => loaded, [content])
  const saved = stored ?? (isEdited ? nothing : undefined)

  // A release first saves a draft. That draft waits for nobody, so the note on waiting drafts skips it.
  const [isReleasing, setReleasing] = useState(false)
  // A release that changes only a model keeps the recipe's revision.
  const activeModels = modelLabels(recipe.active?.model)
  useEffect(() => setReleasing(false), [recipe.active?.ref.revision, activeModels.join()])

  // If the request fails, no harm is done, because the node lists no unfinished product that has been created.
  const endEdit = () =>
    unfinished ? void finishProduct(owner).catch(() => forget(key)) : forget(key)
  const saving: Saving = {
    isNew: !recipe.active,
    active,
    activeModels,
    reason: draft && withoutKeys(draft.reason),
    setReleasing,
    onKept(id, refused) {
      endEdit()
      go(linkTo(name, 'revisions', { draft: id, refused: refused ? '1' : '' }))
    },
    onReleased(released) {
      endEdit()
      current.reload()
      reload({ revision: released })
      go(recipe.active ? linkTo(name) : linkTo(name, 'run', beginning?.station))
    },
  }
  const waiting = recipe.drafts.find(
    (it) => isOpen(it) && it.recipes.some((r) => r.name === name && !r.stale),
  )
  const named = draft ?? (isReleasing ? undefined : waiting)
  const notes = (
    <>
      {props.notes}
      <NotKept owner={owner} failure={unfinished?.failure} />
      <ErrorText error={opened.error ?? current.error} />
      {named && (
        <Note tone="neutral">
          <p>
            {draft
              ? text.editsDraft(draft.number)
              : text.draftWaits(named.number, named.author, withoutKeys(named.reason))}
          </p>
          <div className="button-row">
            <a className="tool-button" href={linkTo(name, 'revisions', { draft: named.id })}>
              {text.reviewDraft}
            </a>
            {!draft && (
              <a className="tool-button" href={linkTo(name, 'checks', { draft: named.id })}>
                {text.editDraft}
              </a>
            )}
            {draft && active && (
              <a className="tool-button" href={linkTo(name)}>
                {text.toActive}
              </a>
            )}
          </div>
        </Note>
      )}
    </>
  )
  if (!saved) {
    const isComing = recipe.active || params.draft || props.unfinished
    return (
      <div className="sheet">
        {notes}
        <p className="muted">{isComing ? t.loading : text.unknown(name)}</p>
      </div>
    )
  }
  return (
    <SavingContext value={saving}>
      <Editor
        {...{ name, saved, active, notes, user }}
        editKey={key}
        isDraft={Boolean(params.draft)}
        firstCheck={beginning?.check}
        onDiscard={unfinished && (() => setAsksToDiscard(true))}
      />
      {asksToDiscard && (
        <DiscardDialog
          owner={owner}
          onDiscarded={() => {
            reload()
            go('#products')
          }}
          onClose={() => setAsksToDiscard(false)}
        />
      )}
    </SavingContext>
  )
}
