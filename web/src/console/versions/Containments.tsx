// Finds the parts that an earlier revision may have passed with a defect, and holds them.
import { useState } from 'react'
import { shortName } from '../../api/enums.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { href } from '../../app/route.ts'
import { hasEngineerRole } from '../../auth/api.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Containment, ContainmentItem, ContainmentStep } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Checkbox, Loaded, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { go, linkTo, type TabProps, type User } from './api.ts'
import { texts } from './i18n/index.ts'
import { Button, FramesFields, framesSince, lastShift, Stamp, toFilter, usePage } from './parts.tsx'

const stateOf = (it: Containment) => shortName(it.state, 'CONTAINMENT_STATE_')

/** The node itself holds the parts of a corrected expiry, and those of a device that has erred. */
const isAutomatic = ({ scope }: Containment) => Boolean(scope?.expiry || scope?.device)

/** The parts of an automatic containment count as affected, although they were not judged again. */
const affectedParts = (it: Containment) => (isAutomatic(it) ? it.unjudged : it.affected)?.parts ?? 0

/** What the parts of an automatic containment have in common. It is empty for other containments. */
function useCause({ scope }: Containment) {
  const text = useTexts(texts).containment
  if (scope?.device) return text.device(scope.device, scope.model ?? '', scope.node)
  return scope?.expiry ? text.expiry(scope.expiry) : ''
}

function ContainmentStatus({ of }: { of: Containment }) {
  const state = stateOf(of)
  const tones = { applied: 'warning', applying: 'warning', failed: 'bad' } as const
  const tone = tones[state as keyof typeof tones] ?? 'neutral'
  return <Status tone={tone}>{useTexts(texts).containment.states[state]}</Status>
}

function Scope({ of }: { of: Containment }) {
  const { scope } = of
  const { frames } = useTexts(texts)
  const cause = useCause(of)
  const range = [scope?.from, scope?.to].map((at) => (at ? formatDateTime(at) : '…'))
  const limits = (['lot', 'line', 'station'] as const).flatMap((name) =>
    scope?.[name] ? [`${frames[name]} ${scope[name]}`] : [],
  )
  return [cause || range.join(' – '), ...limits].join(' · ')
}

function PlanDialog(props: TabProps & { onPlanned(id: string): void; onClose(): void }) {
  const { recipe, user, params } = props
  const text = useTexts(texts).containment
  const [frames, setFrames] = useState(() => {
    const from = Date.parse(params.since ?? '')
    return from ? framesSince(from) : lastShift()
  })
  const submit = async () => {
    if (!frames.from && !frames.lot) throw new Error(text.needsRange)
    const request = { recipe: recipe.name, filter: toFilter(frames), by: user.by }
    const { replays } = await longCall('POST /v1/replays', { body: request })
    const replayIds = replays.map((it) => it.id)
    const { id } = await longCall('POST /v1/containments', { body: { replayIds, by: user.by } })
    props.onPlanned(id)
  }
  return (
    <FormDialog title={text.plan} submit={text.search} onSubmit={submit} onClose={props.onClose}>
      <p>{text.summary}</p>
      <p>{text.planEffect}</p>
      <FramesFields value={frames} onChange={setFrames} />
    </FormDialog>
  )
}

/**
 * A hold ends when an operator decides, although the containment stays applied. A cleared image is not green, because
 * something else may still stop its part.
 */
function HoldStatus({ of: { verdict } }: { of: ContainmentItem }) {
  const text = useTexts(texts).containment
  if (verdict === 'VERDICT_PASS') return <Status tone="neutral">{text.cleared}</Status>
  if (verdict === 'VERDICT_FAIL') return <Status tone="bad">{text.rejected}</Status>
  return <Status tone="warning">{text.held}</Status>
}

function Items({ of }: { of: Containment }) {
  const all = useTexts(texts)
  const text = all.containment
  const page = usePage(
    apiURL('/v1/containments/{id}/items', { path: { id: of.id }, query: { page_size: 20 } }),
  )
  const serial = ({ serial }: ContainmentItem) =>
    serial ? (
      <a className="versions-link" href={href('results', { serial })}>
        {serial}
      </a>
    ) : (
      text.noSerial
    )
  const kinds: Record<string, string> = {
    CONTAINMENT_KIND_AFFECTED: text.affectedItem,
    CONTAINMENT_KIND_PENDING: text.pendingItem,
  }
  const cause = useCause(of)
  const finding = ({ kind, why }: ContainmentItem) =>
    cause || (
      <span className="versions-stamp">
        <b>{kinds[kind] ?? text.unjudgedItem}</b>
        <NodeText>{why}</NodeText>
      </span>
    )
  return (
    <>
      <Loaded from={page}>
        {({ items }) => (
          <Table
            label={text.parts}
            rows={items}
            keyOf={(it) => it.resultId}
            empty={of.examinedParts === 0 ? text.noneExamined : text.noParts}
            columns={[
              { title: text.serial, cell: serial },
              {
                title: all.frames.station,
                cell: (it) => <Stamp by={`${it.line}/${it.station}`} at={it.received} />,
              },
              { title: text.finding, cell: finding },
              {
                title: all.state,
                cell: (it) => it.held && <HoldStatus of={it} />,
              },
            ]}
          />
        )}
      </Loaded>
      {page.pager}
    </>
  )
}

function Details({ of, user, reload }: { of: Containment; user: User; reload(): void }) {
  const text = useTexts(texts).containment
  const [action, setAction] = useState<'apply' | 'undo'>()
  const [withUnjudged, setWithUnjudged] = useState(false)
  const state = stateOf(of)
  const affected = of.affected?.parts ?? 0
  const unjudged = of.unjudged?.parts ?? 0
  const pending = of.undone ? 0 : (of.pending?.parts ?? 0)
  const leftOut = (of.unjudged?.frames ?? 0) > (of.unjudged?.heldFrames ?? 0)
  const applied = state === 'applying' || state === 'applied'
  const canApply =
    (state === 'planned' && affected + unjudged + pending + of.awayNodes.length > 0) ||
    (applied && (leftOut || pending > 0) && !of.holdsUnjudged)
  // Only then is there a choice: otherwise holding them is all that is left to do.
  const unjudgedOptional = !applied && affected + pending > 0 && unjudged > 0
  const submit = (reason: string) => {
    const request = { by: user.by, reason }
    const holdsUnjudged = unjudgedOptional ? withUnjudged : applied || unjudged > 0
    const body = action === 'apply' ? { ...request, unjudged: holdsUnjudged } : request
    const path = { id: of.id }
    return longCall(`POST /v1/containments/{id}/${action!}`, { path, body }).then(reload)
  }
  const step = (title: string, it: ContainmentStep | null) =>
    it && (
      <div className="button-row">
        <b>{title}</b>
        <span className="grow">{it.reason}</span>
        <Stamp by={it.by} at={it.time} />
      </div>
    )
  const figure = (title: string, value: number) => (
    <div>
      <dt className="muted">{title}</dt>
      <dd>{value}</dd>
    </div>
  )
  const actions = (
    <>
      <ContainmentStatus of={of} />
      {hasEngineerRole(user.identity) && canApply && (
        <Button primary onClick={() => setAction('apply')}>
          {text.apply}
        </Button>
      )}
      {hasEngineerRole(user.identity) && applied && (
        <Button onClick={() => setAction('undo')}>{text.undo}</Button>
      )}
    </>
  )
  const anonymous = (of.affected?.partsWithoutSerial ?? 0) + (of.unjudged?.partsWithoutSerial ?? 0)
  return (
    <Card title={text.name(of.id)} actions={actions}>
      <p className="muted">
        <Scope of={of} />
      </p>
      {of.detail && (
        <p>
          <NodeText>{of.detail}</NodeText>
        </p>
      )}
      <dl>
        {typeof of.examinedParts === 'number' && figure(text.examined, of.examinedParts)}
        {figure(text.affected, affectedParts(of))}
        {!isAutomatic(of) && figure(text.unjudged, unjudged)}
        {figure(text.heldImages, (of.affected?.heldFrames ?? 0) + (of.unjudged?.heldFrames ?? 0))}
      </dl>
      {unjudged > 0 && !isAutomatic(of) && <p className="muted">{text.unjudgedHint}</p>}
      {pending > 0 && <Note tone="warning">{text.pending(pending)}</Note>}
      {anonymous > 0 && <Note tone="warning">{text.anonymous(anonymous)}</Note>}
      {of.awayNodes.length > 0 && <Note tone="warning">{text.away(of.awayNodes.join(', '))}</Note>}
      {step(text.states.applied, of.applied)}
      {step(text.states.undone, of.undone)}
      {state !== 'planning' && <Items key={state} of={of} />}
      {action && (
        <FormDialog
          title={text[action]}
          submit={text[action]}
          withReason
          onSubmit={submit}
          onClose={() => setAction(undefined)}
        >
          {action === 'undo' ? (
            <p>{text.undoEffect}</p>
          ) : (
            <p>
              {text.applyEffect(
                pending + (applied || affected + pending === 0 ? unjudged : affected),
              )}
            </p>
          )}
          {action === 'apply' && unjudgedOptional && (
            <Checkbox
              label={text.alsoUnjudged(unjudged)}
              checked={withUnjudged}
              onChange={() => setWithUnjudged(!withUnjudged)}
            />
          )}
        </FormDialog>
      )}
    </Card>
  )
}

export function Containments(props: TabProps) {
  const { recipe, user, params } = props
  const all = useTexts(texts)
  const text = all.containment
  const [planning, setPlanning] = useState(false)
  // The alarm about a rollback links here with the time from which to search.
  const isOffered = Boolean(params.since && user.canChange && recipe.active)
  const list = useResource(apiURL('/v1/containments', { query: { page_size: 200 } }))
  const shown = useResource(
    params.id && apiURL('/v1/containments/{id}', { path: { id: params.id } }),
    1500,
  )
  const linkOf = (id: string) => linkTo(recipe.name, 'containment', { id })
  // One without recipes covers them all.
  const concerns = ({ scope }: Containment) =>
    !scope?.recipes.length || scope.recipes.includes(recipe.name)
  const reload = () => {
    list.reload()
    shown.reload()
  }
  const name = ({ id }: Containment) => (
    <a className="versions-link" href={linkOf(id)}>
      {id}
    </a>
  )
  const plan = user.canChange && recipe.active && (
    <Button onClick={() => setPlanning(true)}>{text.plan}</Button>
  )
  return (
    <>
      <Card title={all.tabs.containment} actions={plan}>
        <Loaded from={list}>
          {({ containments }) => (
            <Table
              label={all.tabs.containment}
              rows={containments
                .filter(concerns)
                .map((it) => (it.id === shown.value?.id ? shown.value : it))}
              keyOf={(it) => it.id}
              empty={text.none}
              columns={[
                { title: all.tabs.containment, cell: name },
                { title: all.state, cell: (it) => <ContainmentStatus of={it} /> },
                { title: text.scope, cell: (it) => <Scope of={it} /> },
                { title: text.affected, cell: affectedParts, kind: 'number' },
              ]}
            />
          )}
        </Loaded>
      </Card>
      {params.id && (
        <Loaded from={shown}>
          {(it) => <Details key={it.id} of={it} user={user} reload={reload} />}
        </Loaded>
      )}
      {(planning || isOffered) && (
        <PlanDialog
          {...props}
          onPlanned={(id) => {
            go(linkOf(id))
            reload()
          }}
          onClose={() => {
            setPlanning(false)
            if (location.hash.includes('since=')) go(linkTo(recipe.name, 'containment'))
          }}
        />
      )}
    </>
  )
}
