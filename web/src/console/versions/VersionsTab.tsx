// A product's tab "Versions": its drafts, its one history of releases, and the changes that need no draft.
import { useState } from 'react'
import { withoutKeys } from '../../problems/pageWords.ts'
import { formatModels } from '../../i18n/index.ts'
import { useApp } from '../../app/context.ts'
import { messageOf } from '../../api/errors.ts'
import { RefusedError } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import type { Draft, Release } from '../../wire.gen.ts'
import { ExportProduct } from '../products/Archive.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Checkbox, ErrorText, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { isOpen, linkTo, selectorsOf, type Tab, type RecipeHistory, type TabProps } from './api.ts'
import { Comparison, keyOf, modelsOf, ReleaseChanges } from './Comparison.tsx'
import { Anchor } from '../ui/Anchor.tsx'
import { Containments } from './Containments.tsx'
import { Models } from './Models.tsx'
import { Replays } from './Replays.tsx'
import { DraftStatus, DraftView } from './DraftView.tsx'
import { texts } from './i18n/index.ts'
import { Button, Stamp, throughGate } from './parts.tsx'

/** How many releases are listed until the user asks for all. */
const shortList = 5

/** The release that a rollback brings back without the gate. */
const previousOf = ({ releases }: RecipeHistory) => releases?.slice(1).find((it) => !it.retired)

/** Whether restoring a release would change anything. */
function differsFromLatest({ revisions, releases }: RecipeHistory, release: Release): boolean {
  const stateOf = (it: Release) =>
    `${revisions.find(({ number }) => number === it.revision)?.digest} ${modelsOf(it)}`
  return stateOf(release) !== stateOf(releases![0])
}

interface DialogProps extends TabProps {
  onClose(): void
}

function RollbackDialog({ recipe, user, to, reload, onClose }: DialogProps & { to: Release }) {
  const text = useTexts(texts).rollback
  // The node refuses the change if somebody else makes one while the dialog is open.
  const [{ base, isPrevious }] = useState({
    base: recipe.releases![0],
    isPrevious: to.number === previousOf(recipe)?.number,
  })
  // What the node has said about the confirmed defects. The form then needs a consent.
  const [objection, setObjection] = useState('')
  const askForConsent = (error: unknown) => {
    if (!(error instanceof RefusedError) || error.code !== 'ROLLBACK_NEEDS_CONSENT') throw error
    setObjection(messageOf(error))
    throw new Error('') // The dialog stays open, and shows the message only beside the consent.
  }
  const submit = async (reason: string) => {
    const body = { base: base.number, to: to.number, by: user.by, reason, override: !!objection }
    const change = longCall('POST /v1/recipes/{name}/releases/restore', {
      path: { name: recipe.name },
      body,
    }).catch(askForConsent)
    const done = await throughGate(change, recipe.name)
    reload(done && { revision: done })
  }
  const { retired } = base
  return (
    <FormDialog
      title={retired ? text.bringBackTitle(recipe.name) : text.title(to.number)}
      submit={retired ? text.bringBack : text.action}
      withReason
      product={objection ? undefined : recipe.name}
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.effect(to.number)}</p>
      {!retired && <ReleaseChanges recipe={recipe} from={base} to={to} />}
      {objection ? (
        <>
          <ErrorText error={objection} />
          <label className="check">
            <input type="checkbox" required />
            {text.consent}
          </label>
        </>
      ) : (
        <p className="muted">{isPrevious ? text.oneStep : text.further}</p>
      )}
    </FormDialog>
  )
}

function RetireDialog({ recipe, user, reload, onClose }: DialogProps) {
  const text = useTexts(texts).retire
  const [base] = useState(recipe.revisions[0].number)
  const [force, setForce] = useState(false)
  const submit = (reason: string) => {
    const body = { base, by: user.by, reason, force }
    return longCall('POST /v1/recipes/{name}/retire', { path: recipe, body }).then(reload)
  }
  return (
    <FormDialog
      title={text.title(recipe.name)}
      submit={text.action}
      withReason
      product={recipe.name}
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.effect}</p>
      <Checkbox label={text.force} checked={force} onChange={() => setForce(!force)} />
    </FormDialog>
  )
}

function RecipeActions(props: TabProps) {
  const { recipe, user } = props
  const text = useTexts(texts)
  const [dialog, setDialog] = useState<Release | 'retire'>()
  const latest = recipe.releases?.at(0)
  // After a rollback, the previous release is the faulty one.
  const previous = !latest?.rollback && previousOf(recipe)
  const retired = latest?.retired
  const close = () => setDialog(undefined)
  return (
    <>
      {user.canChange && recipe.active && <ExportProduct name={recipe.name} />}
      {user.canChange && previous && differsFromLatest(recipe, previous) && (
        <Button primary={retired} onClick={() => setDialog(previous)}>
          {retired ? text.rollback.bringBack : text.rollback.action}
        </Button>
      )}
      {user.canChange && latest && !retired && (
        <Button onClick={() => setDialog('retire')}>{text.retire.action}</Button>
      )}
      {dialog === 'retire' && <RetireDialog {...props} onClose={close} />}
      {typeof dialog === 'object' && <RollbackDialog {...props} to={dialog} onClose={close} />}
    </>
  )
}

function Drafts({ recipe }: { recipe: RecipeHistory }) {
  const text = useTexts(texts)
  const [all, setAll] = useState(false)
  const closed = recipe.drafts.filter((it) => !isOpen(it)).length
  const toggle = closed > 0 && (
    <Button onClick={() => setAll(!all)}>
      {all ? text.drafts.onlyOpen : text.drafts.showClosed(closed)}
    </Button>
  )
  const open = ({ id, number }: Draft) => (
    <a className="versions-link" href={linkTo(recipe.name, 'revisions', { draft: id })}>
      {text.draft(number)}
    </a>
  )
  return (
    <Card title={text.drafts.title} actions={toggle}>
      <Table
        label={text.drafts.title}
        rows={recipe.drafts.filter((it) => all || isOpen(it))}
        keyOf={(it) => it.id}
        empty={text.drafts.none}
        columns={[
          { title: text.drafts.name, cell: open },
          { title: text.state, cell: (it) => <DraftStatus draft={it} /> },
          { title: text.by, cell: (it) => <Stamp by={it.author} at={it.time} /> },
          { title: text.reason, cell: (it) => withoutKeys(it.reason) },
        ]}
      />
    </Card>
  )
}

function History(props: TabProps) {
  const { t } = useApp()
  const { recipe, user } = props
  const text = useTexts(texts)
  const [all, setAll] = useState(false)
  const [target, setTarget] = useState<Release>()
  const { releases } = recipe
  if (!releases) return null
  const state = (it: Release) => {
    if (it.retired) return <Status tone="neutral">{text.retired}</Status>
    return it === releases[0] && <Status tone="good">{text.active}</Status>
  }
  const name = (it: Release) =>
    it.retired ? (
      text.version(it.number)
    ) : (
      <a className="versions-link" href={linkTo(recipe.name, 'revisions', { to: keyOf(it) })}>
        {text.version(it.number)}
      </a>
    )
  const { changes } = text.history
  const changed = (it: Release) =>
    !it.retired && (
      <span className="versions-stamp">
        <b>
          {(Object.keys(changes) as (keyof typeof changes)[])
            .filter((key) => it[key])
            .map((key) => changes[key])
            .join(' · ')}
        </b>{' '}
        <span className="muted">
          {it.models.map((model) => text.history.model(formatModels(model, t))).join(' · ')}
        </span>
      </span>
    )
  const restore = (it: Release) =>
    user.canChange &&
    !it.retired &&
    differsFromLatest(recipe, it) && (
      <Button label={text.version(it.number)} onClick={() => setTarget(it)}>
        {text.rollback.toThis}
      </Button>
    )
  const more = !all && releases.length > shortList && (
    <Button onClick={() => setAll(true)}>{text.history.showAll(releases.length)}</Button>
  )
  return (
    <Card title={text.history.title} actions={more}>
      <Table
        label={text.history.title}
        rows={all ? releases : releases.slice(0, shortList)}
        keyOf={(it) => it.number}
        empty={text.summary.notReleased}
        columns={[
          { title: text.history.name, cell: name },
          { title: text.state, cell: state },
          { title: text.history.changed, cell: changed },
          { title: text.by, cell: (it) => <Stamp by={it.author} at={it.time} /> },
          { title: text.reason, cell: (it) => withoutKeys(it.reason) },
          { title: text.actions, cell: restore, kind: 'actions' },
        ]}
      />
      {target && <RollbackDialog {...props} to={target} onClose={() => setTarget(undefined)} />}
    </Card>
  )
}

export function VersionsTab({ tab, ...props }: TabProps & { tab: Tab }) {
  const { recipe, params } = props
  return (
    <div className="card-stack versions">
      <div className="button-row end">
        <RecipeActions {...props} />
      </div>
      {params.draft ? (
        <DraftView key={params.draft} id={params.draft} {...props} />
      ) : (
        <>
          {recipe.drafts.some(isOpen) && <Drafts recipe={recipe} />}
          <History {...props} />
          <Comparison {...props} />
          {recipe.drafts.length > 0 && !recipe.drafts.some(isOpen) && <Drafts recipe={recipe} />}
          <Anchor isTarget={tab === 'replays'}>
            <Replays {...props} />
          </Anchor>
          <Anchor isTarget={tab === 'containment'}>
            <Containments {...props} />
          </Anchor>
          <Anchor isTarget={tab === 'models'}>
            {selectorsOf(recipe.active).length > 0 && <Models {...props} />}
          </Anchor>
        </>
      )}
    </div>
  )
}
