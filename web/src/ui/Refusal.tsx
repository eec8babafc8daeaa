import type { Held } from '../api/http.ts'
import { useApp } from '../app/context.ts'

/** Says why the gate has kept a change as a draft. `message` is the node's own text. */
export function Refusal({ held, message }: { held: Held; message: string }) {
  const { t } = useApp()
  const why = held.byRule ? t.release.byRule : t.release.passesDefects(held.lost)
  return (
    <div role="alert">
      <p className="error">
        {why} {t.release.kept(held.draft)}
      </p>
      <p className="muted" lang="en">
        {message}
      </p>
    </div>
  )
}
