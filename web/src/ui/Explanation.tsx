import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import { Fold } from './Fold.tsx'

/** Background that nobody needs for the decision at hand, folded away under a general title. */
export const Explanation = ({ children }: { children: ReactNode }) => (
  <Fold title={useApp().t.explanation}>
    <p className="muted">{children}</p>
  </Fold>
)
