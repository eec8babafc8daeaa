// The replays of a recipe.
import { useState } from 'react'
import { ProductVersion } from '../../ui/ProductVersion.tsx'
import { apiURL } from '../../api/routes.ts'
import type { Replay } from '../../wire.gen.ts'
import { Card, Loaded } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { draftNumber, go, isOpen, linkTo, type RecipeHistory, type TabProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { Button, Stamp, usePage } from './parts.tsx'
import { ReplayStatus, ReplayView, useSourceOf } from './ReplayView.tsx'
import { StartReplayDialog } from './StartReplayDialog.tsx'

export function ReplayList({
  recipe,
  replays,
  linkOf,
}: {
  recipe: RecipeHistory
  replays: Replay[]
  linkOf(id: string): string
}) {
  const text = useTexts(texts)
  const sourceOf = useSourceOf()
  const source = (it: Replay) => (
    <a className="versions-link" href={linkOf(it.id)}>
      {sourceOf(it)}
    </a>
  )
  const judge = (it: Replay) =>
    it.draftId ? (
      <a
        className="versions-link"
        href={linkTo(it.draft.recipe.name, 'revisions', { draft: it.draftId, replay: it.id })}
      >
        {text.draft(draftNumber(recipe, it.draftId))}
      </a>
    ) : (
      <ProductVersion recipe={it.draft.recipe} model={it.draft.model} at={it.startedAt} />
    )
  return (
    <Table
      label={text.tabs.replays}
      rows={replays}
      keyOf={(it) => it.id}
      empty={text.replays.none}
      columns={[
        { title: text.replays.images, cell: source },
        { title: text.replays.judgeWith, cell: judge },
        { title: text.state, cell: (it) => <ReplayStatus replay={it} /> },
        { title: text.by, cell: (it) => <Stamp by={it.by} at={it.startedAt} /> },
        { title: text.report.changed, cell: (it) => it.report?.changed ?? '–', kind: 'number' },
      ]}
    />
  )
}

function RecipeReplays(props: TabProps) {
  const { recipe, user, params } = props
  const text = useTexts(texts)
  const [starting, setStarting] = useState(false)
  const page = usePage(apiURL('/v1/replays', { query: { recipe: recipe.name, page_size: 10 } }))
  const linkOf = (replay: string) => linkTo(recipe.name, 'replays', { replay })
  const canStart = user.canChange && (recipe.active || recipe.drafts.some(isOpen))
  const start = canStart && <Button onClick={() => setStarting(true)}>{text.replays.start}</Button>
  return (
    <>
      <Card title={text.tabs.replays} actions={start}>
        <Loaded from={page}>
          {({ replays }) => <ReplayList recipe={recipe} replays={replays} linkOf={linkOf} />}
        </Loaded>
        {page.pager}
      </Card>
      {params.replay && (
        <ReplayView
          key={params.replay}
          id={params.replay}
          user={user}
          recipe={recipe.active}
          reveal
          onEnded={page.reload}
        />
      )}
      {starting && (
        <StartReplayDialog
          {...props}
          onStarted={(id) => {
            go(linkOf(id))
            page.reload()
          }}
          onClose={() => setStarting(false)}
        />
      )}
    </>
  )
}

export function Replays(props: TabProps) {
  const text = useTexts(texts)
  if (!props.user.seesReports) return <p className="muted">{text.onlyAllLines}</p>
  return <RecipeReplays {...props} />
}
