// A recipe's drafts and revisions, and the changes that need no draft.
import { useState } from 'react'
import { longCall } from '../../api/routes.ts'
import type { Draft, Revision } from '../../wire.gen.ts'
import { ExportProduct } from '../products/Archive.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { isOpen, isRetirement, linkTo, type RecipeHistory, type TabProps } from './api.ts'
import { Comparison, RevisionChanges } from './Comparison.tsx'
import { DraftStatus, DraftView } from './DraftView.tsx'
import { texts } from './i18n/index.ts'
import { Button, Stamp, throughGate } from './parts.tsx'

/** How many revisions are listed until the user asks for all. */
const shortList = 5

/** The revision that a rollback brings back without the gate. */
const previousOf = (recipe: RecipeHistory) =>
  recipe.revisions.slice(1).find((it) => !isRetirement(it))

interface DialogProps extends TabProps {
  onClose(): void
}

function RollbackDialog({ recipe, user, to, reload, onClose }: DialogProps & { to: Revision }) {
  const text = useTexts(texts).rollback
  // The node refuses the change if somebody else makes one while the dialog is open.
  const [{ base, isPrevious }] = useState({
    base: recipe.revisions[0],
    isPrevious: to.number === previousOf(recipe)?.number,
  })
  const submit = async (reason: string) => {
    const body = { base: base.number, to: to.number, by: user.by, reason }
    const change = longCall('POST /v1/recipes/{name}/rollback', { path: recipe, body })
    reload(await throughGate(change, recipe.name))
  }
  const retired = isRetirement(base)
  return (
    <FormDialog
      title={retired ? text.bringBackTitle(recipe.name) : text.title(to.number)}
      submit={retired ? text.bringBack : text.action}
      withReason
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.effect(to.number)}</p>
      {!retired && <RevisionChanges recipe={recipe} from={base.number} to={to.number} />}
      <p className="muted">{isPrevious ? text.oneStep : text.further}</p>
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
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.effect}</p>
      <label className="check">
        <input type="checkbox" checked={force} onChange={() => setForce(!force)} />
        {text.force}
      </label>
    </FormDialog>
  )
}

/** The buttons beside the tabs of Versions. */
export function RecipeActions(props: TabProps) {
  const { recipe, user } = props
  const text = useTexts(texts)
  const [dialog, setDialog] = useState<Revision | 'retire'>()
  const [latest] = recipe.revisions
  // After a rollback, the previous revision is the faulty one.
  const previous = !latest?.rollback && previousOf(recipe)
  const retired = isRetirement(latest)
  const close = () => setDialog(undefined)
  return (
    <>
      {user.canChange && recipe.active && <ExportProduct name={recipe.name} />}
      {user.canChange && previous && previous.digest !== latest.digest && (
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
          { title: text.reason, cell: (it) => it.reason },
        ]}
      />
    </Card>
  )
}

function History(props: TabProps) {
  const { recipe, user } = props
  const text = useTexts(texts)
  const [all, setAll] = useState(false)
  const [target, setTarget] = useState<Revision>()
  const { revisions } = recipe
  const [latest] = revisions
  const state = (it: Revision) => {
    if (isRetirement(it)) return <Status tone="neutral">{text.retired}</Status>
    return it === latest && <Status tone="good">{text.active}</Status>
  }
  const name = (it: Revision) =>
    isRetirement(it) ? (
      text.revision(it.number)
    ) : (
      <a className="versions-link" href={linkTo(recipe.name, 'revisions', { to: `${it.number}` })}>
        {text.revision(it.number)}
      </a>
    )
  const restore = (it: Revision) =>
    user.canChange &&
    !isRetirement(it) &&
    it.digest !== latest.digest && (
      <Button label={text.revision(it.number)} onClick={() => setTarget(it)}>
        {text.rollback.toThis}
      </Button>
    )
  const more = !all && revisions.length > shortList && (
    <Button onClick={() => setAll(true)}>{text.history.showAll(revisions.length)}</Button>
  )
  return (
    <Card title={text.history.title} actions={more}>
      <Table
        label={text.history.title}
        rows={all ? revisions : revisions.slice(0, shortList)}
        keyOf={(it) => it.number}
        empty={text.summary.notReleased}
        columns={[
          { title: text.history.name, cell: name },
          { title: text.state, cell: state },
          { title: text.by, cell: (it) => <Stamp by={it.author} at={it.time} /> },
          { title: text.reason, cell: (it) => it.reason },
          { title: text.actions, cell: restore, kind: 'actions' },
        ]}
      />
      {target && <RollbackDialog {...props} to={target} onClose={() => setTarget(undefined)} />}
    </Card>
  )
}

export function Revisions(props: TabProps) {
  const { recipe, params } = props
  if (params.draft) return <DraftView key={params.draft} id={params.draft} {...props} />
  return (
    <>
      <Drafts recipe={recipe} />
      <History {...props} />
      <Comparison {...props} />
    </>
  )
}
