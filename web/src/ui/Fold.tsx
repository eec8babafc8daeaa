import type { ReactNode } from 'react'

/** An explanation or a rarely needed control, which stays out of sight until its title is clicked. */
export function Fold({
  title,
  open,
  children,
}: {
  title: ReactNode
  open?: boolean
  children: ReactNode
}) {
  return (
    <details className="fold" open={open}>
      <summary>{title}</summary>
      <div>{children}</div>
    </details>
  )
}
