// One draft on its way to the line: what it changes, how it does in a replay, and whether it may be released.
import { useEffect, useState } from 'react'
import { NodeText } from '../../problems/NodeText.tsx'
import { withoutKeys } from '../../problems/pageWords.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { path } from '../../app/route.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { ChangeWarnings, type Changed } from '../../problems/Warnings.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { Draft, GetDraftResponse } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Loaded, Note, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { isOpen, linkTo, saveDraft, type TabProps } from './api.ts'
import { Comparison } from './Comparison.tsx'
import { texts } from './i18n/index.ts'
import { Button } from './parts.tsx'
import { Release } from './Release.tsx'
import { ReplayList } from './Replays.tsx'
import { ReplayView } from './ReplayView.tsx'
import { StartReplayDialog } from './StartReplayDialog.tsx'

const isStale = (draft: Draft) => draft.recipes.some((it) => it.stale)

export function DraftStatus({ draft }: { draft: Draft }) {
  const { states } = useTexts(texts).drafts
  if (draft.state === 'DRAFT_STATE_RELEASED') return <Status tone="good">{states.released}</Status>
  if (!isOpen(draft)) return <Status tone="neutral">{states.discarded}</Status>
  if (isStale(draft)) return <Status tone="neutral">{states.stale}</Status>
  return <Status tone="warning">{states.open}</Status>
}

/** Saving the same change opens a discarded draft, and makes the caller the author of one that has none. */
const saveAgain = ({ recipes, models, reason }: Draft, by: string) =>
  saveDraft({
    recipes: recipes.map(({ yaml, base, templates }) => ({ yaml, base, templates, reason })),
    models: models.map(({ name, version }) => `${name}@${version}`),
    by,
    reason,
  })

interface Props extends TabProps {
  details: GetDraftResponse
}

function DraftDetails({ details, ...props }: Props) {
  const { recipe, user, params, reload } = props
  const { draft, problem } = details
  const text = useTexts(texts)
  const [dialog, setDialog] = useState<'discard' | 'replay'>()
  const [changed, setChanged] = useState<Changed>()
  const saving = useRequest()
  const query = { draft: draft.id, recipe: recipe.name }
  const list = useResource(user.seesReports ? apiURL('/v1/replays', { query }) : undefined, 2000)
  const replays = list.value?.replays ?? []
  const shown = params.replay ?? replays[0]?.id
  // Without a replay, the link shows the latest.
  const replayLink = (replay?: string) => linkTo(recipe.name, 'revisions', { ...params, replay })

  const open = isOpen(draft)
  const isReleasable = open && !isStale(draft) && !problem
  const proposed = draft.recipes.find((it) => it.name === recipe.name)
  const others = details.effects.map((it) => it.recipe).filter((it) => it !== recipe.name)
  const when = (at: string | null) => (at ? formatDateTime(at) : '')
  const close = () => setDialog(undefined)
  const save = () => saving.run(() => saveAgain(draft, user.by).then(() => reload()))
  const discard = async (reason: string) => {
    const body = { by: user.by, reason }
    await longCall('POST /v1/drafts/{id}/discard', { path: { id: draft.id }, body })
    reload()
  }
  const actions = user.canChange && (
    <>
      {open && !isStale(draft) && (
        <a className="button-secondary" href={linkTo(recipe.name, 'images', { draft: draft.id })}>
          {text.drafts.test}
        </a>
      )}
      {open && proposed && !proposed.stale && (
        <a className="button-secondary" href={path`#products/${recipe.name}?draft=${draft.id}`}>
          {text.drafts.edit}
        </a>
      )}
      {open && <Button onClick={() => setDialog('discard')}>{text.drafts.discard}</Button>}
      {draft.state === 'DRAFT_STATE_DISCARDED' && (
        <Button disabled={saving.busy} onClick={save}>
          {text.drafts.reopen}
        </Button>
      )}
    </>
  )
  return (
    <>
      <Card title={text.draft(draft.number)} actions={actions}>
        <div className="button-row">
          <DraftStatus draft={draft} />
          <b>{withoutKeys(draft.reason)}</b>
          <span className="muted">{text.drafts.saved(draft.author, when(draft.time))}</span>
        </div>
        {others.length > 0 && <p>{text.drafts.alsoChanges(others.join(', '))}</p>}
        {open && params.refused && <p role="status">{text.drafts.refused}</p>}
        {draft.state === 'DRAFT_STATE_RELEASED' && (
          <Note tone="good">{text.drafts.released(draft.closedBy, when(draft.closeTime))}</Note>
        )}
        <ChangeWarnings of={changed} />
        {draft.state === 'DRAFT_STATE_DISCARDED' && (
          <p>{text.drafts.discarded(draft.closedBy, when(draft.closeTime))}</p>
        )}
        {isStale(draft) && <Note tone="warning">{text.drafts.stale}</Note>}
        {problem && (
          <Note tone="bad">
            <b>{text.drafts.cannotJudge}</b>
            <p>
              <NodeText>{problem}</NodeText>
            </p>
          </Note>
        )}
        <ErrorText error={saving.error} />
        {isReleasable && (
          <Release
            {...props}
            details={details}
            evidence={replays.map((it) => it.id + it.state).join()}
            shownReplay={shown}
            replayLink={replayLink}
            onReplay={() => setDialog('replay')}
            onSign={save}
            onReleased={setChanged}
          />
        )}
      </Card>
      {shown && (
        <ReplayView
          key={shown}
          id={shown}
          user={user}
          recipe={recipe.active}
          reveal={Boolean(params.replay)}
          countedSet={isReleasable ? recipe.name : undefined}
          onEnded={list.reload}
        />
      )}
      <Comparison {...props} base={proposed?.base} />
      {replays.length > 1 && (
        <Card title={text.replays.ofDraft}>
          <ReplayList recipe={recipe} replays={replays} linkOf={replayLink} />
        </Card>
      )}
      {dialog === 'replay' && (
        <StartReplayDialog
          {...props}
          draft={draft.id}
          onStarted={() => {
            location.replace(replayLink())
            list.reload()
          }}
          onClose={close}
        />
      )}
      {dialog === 'discard' && (
        <FormDialog
          title={text.drafts.discardTitle(draft.number)}
          submit={text.drafts.discard}
          withReason
          product={recipe.name}
          onSubmit={discard}
          onClose={close}
        >
          <p>{text.drafts.discardEffect}</p>
        </FormDialog>
      )}
    </>
  )
}

export function DraftView({ id, ...props }: TabProps & { id: string }) {
  const draft = useResource(apiURL('/v1/drafts/{id}', { path: { id } }))
  useEffect(props.reload, []) // another page may have saved the draft a moment ago
  const reload = () => {
    draft.reload()
    props.reload()
  }
  return (
    <Loaded from={draft}>
      {(details) => <DraftDetails {...props} details={details} reload={reload} />}
    </Loaded>
  )
}
