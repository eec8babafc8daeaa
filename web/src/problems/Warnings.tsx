import { useState } from 'react'
import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { usePolled } from '../ui/hooks.ts'
import { texts } from './i18n/index.ts'
import { NodeText } from './NodeText.tsx'
import { ProblemText } from './ProblemText.tsx'
import { describeProblem, sentenceOf, type Problem } from './sentence.ts'
import { concerns, onePerCause, onePerProduct, type Subject } from './subjects.ts'

/** Every node computes its status for each request. Milliseconds. */
const pollInterval = 10_000

export const lightCodes = ['LIGHT_CHANGED']

/** The warnings of all nodes about a line, station or product. The banner reports a node that does not answer. */
export function Warnings(subject: Subject) {
  const { operator } = useApp()
  const nodes = usePolled(() => call('GET /v1/nodes', {}), pollInterval, operator).value?.nodes
  const ofNodes = nodes?.flatMap(({ status }) => status?.codedWarnings ?? []) ?? []
  const all = onePerCause(ofNodes.flatMap(onePerProduct))
  const warnings = all.filter((warning) => concerns(warning, subject))
  return <WarningList warnings={warnings} namesStation={!subject.station} />
}

/** Stays the same when a warning with another code comes or goes, so that an unfolded message stays open. */
const keyOf = (all: Problem[], i: number) =>
  `${all[i].code} ${all.slice(0, i).filter(({ code }) => code === all[i].code).length}`

interface ListProps {
  warnings: Problem[]
  isBad?: boolean
  /** Begins each warning with its station, if it has one. */
  namesStation?: boolean
}

export function WarningList({ warnings, isBad, namesStation }: ListProps) {
  const { language } = useApp()
  if (warnings.length === 0) return null
  // Different messages can have the same sentence, for example one message for each camera of a lost node.
  const groups = new Map<string, Problem[]>()
  for (const warning of onePerCause(warnings)) {
    const { station, recipe } = warning.params ?? {}
    const key = [describeProblem(warning, language), station, recipe].join()
    groups.set(key, [...(groups.get(key) ?? []), warning])
  }
  const firsts = [...groups.values()].map(([first]) => first)
  return (
    <ul className={isBad ? 'problem-list bad' : 'problem-list'}>
      {[...groups.values()].map((group, i) => (
        <li key={keyOf(firsts, i)}>
          {namesStation && firsts[i].params?.station && (
            <b>{firsts[i].params.station.replace('/', ' / ')} · </b>
          )}
          <ProblemText problem={firsts[i]} />
          <OriginalTexts warnings={group} />
        </li>
      ))}
    </ul>
  )
}

/** The node's own texts, on request. They may quote an error of a driver or a file, which no sentence can foresee. */
function OriginalTexts({ warnings }: { warnings: Problem[] }) {
  const { language, isEngineer } = useApp()
  const [isOpen, setOpen] = useState(false)
  if (!isEngineer || !warnings[0].text || !sentenceOf(warnings[0], language)) return null
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{texts[language].original}</summary>
      {isOpen &&
        warnings.map(({ text = '' }) => (
          <p key={text}>
            <NodeText>{text}</NodeText>
          </p>
        ))}
    </details>
  )
}

/** What the response to a change warns of. */
export interface Changed {
  warning?: string
  warnings?: string[]
  nodesBehind?: Problem | null
  notes?: Problem[]
}

/** The warnings of a change. Its text repeats that of `nodesBehind`, and may add a note that has no code. */
export function ChangeWarnings({ of }: { of?: Changed | null }) {
  const { warning = '', warnings = [warning], nodesBehind, notes = [] } = of ?? {}
  const others = warnings
    .map((text) => ({ text: text.replace(nodesBehind?.text ?? '', '').replace(/; $/, '') }))
    .filter(({ text }) => text)
  return <WarningList warnings={[...(nodesBehind ? [nodesBehind] : []), ...others, ...notes]} />
}
