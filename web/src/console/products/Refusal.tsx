import type { GateError } from '../../api/http.ts'
import { apiURL } from '../../api/routes.ts'
import { href, path } from '../../app/route.ts'
import { ProblemText } from '../../problems/ProblemText.tsx'
import { EngineerDetails } from '../../ui/EngineerDetails.tsx'
import { useShownSet } from '../collection/context.ts'
import { useDraftMistakes } from '../collection/MistakeCounts.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { cannotBeOverridden } from '../versions/api.ts'
import { texts } from './i18n/index.ts'

export const useReleaseTexts = () => useTexts(texts).release

/** Says why the gate has kept a change as a draft. `message` is the node's own text, for a user who may not read the draft's check. */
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
  const check = useResource(
    apiURL('/v1/drafts/{id}/check', { path: { id: gateError.draft } }),
    15_000,
  )
  const { user } = useShownSet()
  const mistakes = useDraftMistakes({ recipe, draft: gateError.draft, isActive: true, user })
  const objections = check.value?.objections ?? []
  let why = gateError.byRule ? text.byRule : text.passesDefects(gateError.lost)
  if (objections.some(cannotBeOverridden)) why = ''
  return (
    <div role="alert">
      <p className="error">
        {why} {text.kept}
      </p>
      {mistakes}
      {objections.map((it, i) => (
        <p key={i} className="muted">
          <ProblemText problem={it.problem ?? it} withoutLink />
        </p>
      ))}
      {objections.length === 0 && (check.value || check.error) && (
        <EngineerDetails messages={[message]} />
      )}
      <a
        className="button-secondary"
        href={href(path`products/${recipe}/revisions`, { draft: gateError.draft })}
      >
        {text.review}
      </a>
    </div>
  )
}
