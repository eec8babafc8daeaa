import type { ReactNode } from 'react'
import type { Kind, Verdict } from '../state/item.ts'
import { useStation } from '../app/context.ts'

// A verdict has a shape, a word and a colour: never a colour alone.
const shapes: Record<Verdict, { name: string; shape: ReactNode }> = {
  FAIL: {
    name: 'fail',
    shape: (
      <>
        <path d="M5 .8h6L15.2 5v6L11 15.2H5L.8 11V5z" fill="currentColor" />
        <path d="M5.3 5.3l5.4 5.4M10.7 5.3l-5.4 5.4" className="ink" />
      </>
    ),
  },
  REVIEW: {
    name: 'review',
    shape: (
      <>
        <path d="M8 .6 15.4 8 8 15.4.6 8z" fill="currentColor" />
        <path d="M8 4.4v4.2M8 11.2v.1" className="ink" />
      </>
    ),
  },
  UNDETERMINED: {
    name: 'undet',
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
        <path d="M4.9 8.3l2.2 2.2 4-4.4" className="ink" />
      </>
    ),
  },
}

export function Mark({ verdict, children }: { verdict: Verdict; children?: string }) {
  const { t } = useStation()
  const { name, shape } = shapes[verdict]
  const text = children ?? t[verdict]
  // A translator that ignores translate="no" replaces text nodes, and React would go on updating the old ones. So text
  // that changes is the only child of its element, or the element has a key that changes with it.
  return (
    <span key={text} translate="no" className={`v ${name}`}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        {shape}
      </svg>
      {text}
    </span>
  )
}

const meaning: Record<Kind, Verdict> = {
  false_call: 'PASS',
  judged_good: 'PASS',
  real: 'FAIL',
  judged_bad: 'FAIL',
  escape: 'FAIL',
  inconclusive: 'REVIEW',
  withdrawn: 'UNDETERMINED',
}

export function Said({ kind }: { kind: Kind }) {
  const { t } = useStation()
  return (
    <Mark verdict={meaning[kind]}>
      {kind === 'judged_good' || kind === 'judged_bad' ? t.bulk[kind] : t[kind]}
    </Mark>
  )
}

export const Logo = () => (
  <svg viewBox="0 0 24 24" aria-hidden="true">
    <path
      d="M4 8V5.5A1.5 1.5 0 0 1 5.5 4H8M16 4h2.5A1.5 1.5 0 0 1 20 5.5V8M20 16v2.5a1.5 1.5 0 0 1-1.5 1.5H16M8 20H5.5A1.5 1.5 0 0 1 4 18.5V16"
      fill="none"
      stroke="currentColor"
      strokeWidth="2"
      strokeLinecap="round"
    />
    <path
      d="M8 12.4l2.7 2.7L16.2 9.3"
      fill="none"
      stroke="var(--accent)"
      strokeWidth="2.6"
      strokeLinecap="round"
      strokeLinejoin="round"
    />
  </svg>
)
