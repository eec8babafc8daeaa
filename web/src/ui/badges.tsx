import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import type { DispositionKind, Verdict } from '../state/item.ts'

// A verdict is shown by shape, text and colour, never by colour alone.
const shapes: Record<Verdict, { name: string; shape: ReactNode }> = {
  FAIL: {
    name: 'fail',
    shape: (
      <>
        <path d="M5 .8h6L15.2 5v6L11 15.2H5L.8 11V5z" fill="currentColor" />
        <path d="M5.3 5.3l5.4 5.4M10.7 5.3l-5.4 5.4" className="badge-glyph" />
      </>
    ),
  },
  REVIEW: {
    name: 'review',
    shape: (
      <>
        <path d="M8 .6 15.4 8 8 15.4.6 8z" fill="currentColor" />
        <path d="M8 4.4v4.2M8 11.2v.1" className="badge-glyph" />
      </>
    ),
  },
  UNDETERMINED: {
    name: 'undetermined',
    shape: (
      <>
        <circle
          cx="8"
          cy="8"
          r="6.6"
          fill="none"
          stroke="currentColor"
          strokeWidth="1.8"
          strokeDasharray="3.1 2.1"
        />
        <path d="M5.2 8h5.6" stroke="currentColor" strokeWidth="1.9" strokeLinecap="round" />
      </>
    ),
  },
  PASS: {
    name: 'pass',
    shape: (
      <>
        <circle cx="8" cy="8" r="7.3" fill="currentColor" />
        <path d="M4.9 8.3l2.2 2.2 4-4.4" className="badge-glyph" />
      </>
    ),
  },
}

export function VerdictBadge({ verdict, children }: { verdict: Verdict; children?: string }) {
  const { t } = useApp()
  const { name, shape } = shapes[verdict]
  const text = children ?? t.verdicts[verdict]
  // A translator that ignores translate="no" replaces text nodes, and React would go on updating the old ones. So text
  // that changes is the only child of its element, or the element has a key that changes with it.
  return (
    <span key={text} translate="no" className={`badge ${name}`}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        {shape}
      </svg>
      {text}
    </span>
  )
}

const verdictOfKind: Record<DispositionKind, Verdict> = {
  false_call: 'PASS',
  judged_good: 'PASS',
  real: 'FAIL',
  judged_bad: 'FAIL',
  escape: 'FAIL',
  inconclusive: 'REVIEW',
  contained: 'REVIEW',
  withdrawn: 'UNDETERMINED',
}

export function DispositionBadge({ kind }: { kind: DispositionKind }) {
  const { t } = useApp()
  return (
    <VerdictBadge verdict={verdictOfKind[kind]}>
      {kind === 'judged_good' || kind === 'judged_bad' ? t.bulk[kind] : t.decisionKinds[kind]}
    </VerdictBadge>
  )
}
