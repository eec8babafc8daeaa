import type { ReactNode } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatAge } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { WarningList } from '../../problems/Warnings.tsx'
import { texts as problemTexts } from '../../problems/i18n/index.ts'
import { describeProblem } from '../../problems/sentence.ts'
import { concernsNode, onePerCause } from '../../problems/subjects.ts'
import type {
  Device,
  GetStatusResponse,
  ListNodesResponse,
  NodeReport,
  Problem,
} from '../../wire.gen.ts'
import { Card, Loaded, Note, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { Activity } from './Activity.tsx'
import { formatBytes, secondsOf, useFormats } from './format.ts'
import { texts } from './i18n/index.ts'

const pollInterval = 3000 // milliseconds

export function Nodes() {
  const cluster = useResource(apiURL('/v1/nodes'), pollInterval)
  return <Loaded from={cluster}>{(value) => <Cluster {...value} />}</Loaded>
}

function Cluster({ nodes, codedWarnings }: ListNodesResponse) {
  const text = useTexts(texts).nodes
  const problemText = useTexts(problemTexts)
  const byNode = nodes.flatMap(({ status }) => (status ? [status.codedWarnings] : []))
  // What all nodes of a cluster say concerns none of them in particular.
  const [first, ...others] = byNode
  const isCommon = (w: Problem) => others.every((own) => own.some((it) => it.text === w.text))
  const common = others.length ? first.filter(concernsNode).filter(isCommon) : []
  // These stand beside the table of the lines' shares.
  const excesses = byNode.flat().filter(({ code }) => code === 'LINE_EXCEEDS_SHARE')
  const shown = [...codedWarnings, ...common, ...excesses]
  const elsewhere = onePerCause(byNode.flat().filter((warning) => !concernsNode(warning)))
  return (
    <>
      {/* The charts come first, so that the warnings about a failed node do not push them away. */}
      <Activity names={nodes.map((node) => node.name)}>
        <WarningList warnings={shown} />
      </Activity>
      {nodes.map((node) => (
        <NodeCard key={node.name} node={node} shown={shown} />
      ))}
      {elsewhere.length > 0 && (
        <details className="problems-elsewhere">
          <summary>{problemText.elsewhere(elsewhere.length)}</summary>
          <WarningList warnings={elsewhere} namesStation />
        </details>
      )}
      {nodes.length === 1 && <p className="muted">{text.alone}</p>}
    </>
  )
}

function stateOf({ member, status }: NodeReport) {
  if (!member) return ['down', 'bad'] as const
  if (member.draining) return ['stopping', 'warning'] as const
  if (!status) return ['silent', 'bad'] as const
  return status.ready ? (['ready', 'good'] as const) : (['notReady', 'warning'] as const)
}

/** `shown` are the warnings that stand above all nodes. */
function NodeCard({ node, shown }: { node: NodeReport; shown: Problem[] }) {
  const { t, language } = useApp()
  const text = useTexts(texts).nodes
  const { name, member, status, error } = node
  const [state, tone] = stateOf(node)
  const uptime = status && text.uptime(formatAge(1000 * secondsOf(status.uptime), t))
  const about = [member?.http, member && text.version(member.version), uptime].filter(Boolean)
  const above = shown.map((w) => describeProblem(w, language))
  const isOwn = (w: Problem) => concernsNode(w) && !above.includes(describeProblem(w, language))
  const warnings = status ? [...status.codedReasons, ...status.codedWarnings.filter(isOwn)] : []
  return (
    <Card
      title={name}
      actions={
        <>
          <span className="muted">{about.join(' · ')}</span>
          <Status tone={tone}>{text.states[state]}</Status>
        </>
      }
    >
      {member ? (
        <div className="system-node">
          <Load node={node} />
          <Devices node={node} />
          {status && <Disk status={status} />}
        </div>
      ) : (
        <p className="muted">
          {text.downHint} <code>assay cluster forget {name}</code>
        </p>
      )}
      {error && (
        <Note tone="bad">
          <NodeText>{error}</NodeText>
        </Note>
      )}
      <WarningList warnings={warnings} />
    </Card>
  )
}

function Facts({ title, facts }: { title: string; facts: [string, ReactNode][] }) {
  return (
    <div>
      <h3>{title}</h3>
      <dl>
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt className="muted">{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </div>
  )
}

const sum = (counts: Record<string, string>) =>
  Object.values(counts).reduce((total, n) => total + Number(n), 0)

function Load({ node: { member, status } }: { node: NodeReport }) {
  const text = useTexts(texts).nodes
  const { count } = useFormats()
  const load = member?.load
  const forPeers = Number(status?.judgedForPeers ?? 0)
  return (
    <Facts
      title={text.load}
      facts={[
        [text.cameras, status?.streams ?? '–'],
        [text.inFlight, load?.inFlight ?? '–'],
        [text.wait, load ? `${count(Math.round(1000 * secondsOf(load.wait)))} ms` : '–'],
        [text.frames, status ? count(sum(status.frames) + forPeers) : '–'],
        ...(forPeers ? [[text.forPeers, count(forPeers)] as [string, string]] : []),
        [text.late, status ? count(status.deadlineMisses) : '–'],
      ]}
    />
  )
}

function Devices({ node: { member, status } }: { node: NodeReport }) {
  const text = useTexts(texts).nodes
  const devices = status?.devices ?? member?.devices ?? []
  const rows = devices.map(({ id, name, state }): [string, ReactNode] => {
    const works = state === 'DEVICE_STATE_READY'
    return [
      name ? `${id} · ${name}` : id,
      <Status key={id} tone={works ? 'good' : 'bad'}>
        {works ? text.inService : text.outOfService}
      </Status>,
    ]
  })
  const cpu = devices.find(({ id }) => id === 'cpu')
  if (cpu) rows.push(['OpenVINO', <OpenVINO key="openvino" cpu={cpu} />])
  return (
    <Facts title={text.devices} facts={[...rows, [text.threads, member?.load?.threads ?? '–']]} />
  )
}

/** Says whether a node has OpenVINO, and otherwise how to install it. */
function OpenVINO({ cpu }: { cpu: Device }) {
  const text = useTexts(texts).nodes
  if (cpu.openvino) return <Status tone="good">{text.hasOpenVINO(cpu.bfloat16)}</Status>
  return (
    <>
      {text.lacksOpenVINO} <code>sudo assayd runtime install openvino</code>
    </>
  )
}

function Disk({ status: { storage } }: { status: GetStatusResponse }) {
  const text = useTexts(texts).nodes
  const { count } = useFormats()
  if (!storage) return null
  const { freeBytes, totalBytes, imageBytes, imageBudgetBytes, daysLeft, full } = storage
  const images = formatBytes(imageBytes)
  const hasBudget = Number(imageBudgetBytes) > 0
  const facts: [string, ReactNode][] = [
    [text.free, full ? <Status tone="bad">{text.full}</Status> : formatBytes(freeBytes)],
    [text.used, formatBytes(totalBytes)],
    [text.images, hasBudget ? text.ofBudget(images, formatBytes(imageBudgetBytes)) : images],
  ]
  if (daysLeft !== undefined) facts.push([text.budgetLasts, text.days(count(Math.floor(daysLeft)))])
  return <Facts title={text.disk} facts={facts} />
}
