import type { GateError } from '../../api/http.ts'
import { href, path } from '../../app/route.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

export const useReleaseTexts = () => useTexts(texts).release

/** Says why the gate has kept a change as a draft. `message` is the node's own text. */
export function Refusal({
  recipe,
  gateError,
  message,
}: {
  recipe: string
  gateError: GateError
  message: string
}) {
  const text = useReleaseTexts()
  const why = gateError.byRule ? text.byRule : text.passesDefects(gateError.lost)
  return (
    <div role="alert">
      <p className="error">
        {why} {text.kept}
      </p>
      <p className="muted" lang="en">
        {message}
      </p>
      <a
        className="button-secondary"
        href={href(path`products/${recipe}/revisions`, { draft: gateError.draft })}
      >
        {text.review}
      </a>
    </div>
  )
}
