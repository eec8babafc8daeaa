import type { Held } from '../../api/http.ts'
import { href, path } from '../../app/route.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './texts.ts'

export const useReleaseTexts = () => useTexts(texts).release

/** Says why the gate has kept a change as a draft. `message` is the node's own text. */
export function Refusal({
  recipe,
  held,
  message,
}: {
  recipe: string
  held: Held
  message: string
}) {
  const text = useReleaseTexts()
  const why = held.byRule ? text.byRule : text.passesDefects(held.lost)
  return (
    <div role="alert">
      <p className="error">
        {why} {text.kept(held.draft)}
      </p>
      <p className="muted" lang="en">
        {message}
      </p>
      <a className="button-secondary" href={href(path`versions/${recipe}`, { draft: held.draft })}>
        {text.review}
      </a>
    </div>
  )
}
