import type { ReactNode } from 'react'

/** An explanation or a rarely needed control, which stays out of sight until its title is clicked. */
export function Fold({ title, children }: { title: ReactNode; children: ReactNode }) {
  return (
    <details className="fold">
      <summary>{title}</summary>
      <div>{children}</div>
    </details>
  )
}
