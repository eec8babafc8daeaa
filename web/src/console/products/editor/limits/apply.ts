import type { FittedSettings, ProposedLimits } from '../../../../wire.gen.ts'
import { hasOtherScenes, updateImageLimits } from '../imageLimits.ts'
import { addToolOrigin, setToolOrigin } from '../origin.ts'
import { patchProposed, pathOfKey, setProposed } from '../proposal.ts'
import { parseRecipe, type Recipe } from '../recipe.ts'
import { kindOf } from '../toolKinds.ts'
import { valueAt } from '../yamlEdit.ts'

/** Writes the settings that the images have chosen for one tool. They stay marked as proposed. */
export function applySettings(yaml: string, { tool, patch }: FittedSettings): string {
  const kind = kindOf(valueAt(parseRecipe(yaml), ['tools', tool]) as Recipe)!
  return patchProposed(yaml, ['tools', tool, kind.name], JSON.parse(patch))
}

/** Writes the new limits of one tool or of the image, which stay marked as proposed. `origins` has the origin of each measured image. */
export function applyLimits(yaml: string, limits: ProposedLimits, origins: string[]): string {
  if (!limits.tool) {
    return updateImageLimits(yaml, limits.settings, hasOtherScenes(parseRecipe(yaml)!))
  }
  const tool = ['tools', limits.tool]
  const kind = kindOf(valueAt(parseRecipe(yaml), tool) as Recipe)
  if (!kind) return yaml
  const changed = Object.entries(limits.settings).reduce(
    (text, [key, value]) => setProposed(text, [...tool, kind.name, ...pathOfKey(key)], value),
    yaml,
  )
  if (!limits.takesConstants) return changed
  return [...new Set(limits.images.map((i) => origins[i]))].reduce((text, origin, i) => {
    const note = i === 0 && !limits.keepsConstants ? setToolOrigin : addToolOrigin
    return note(text, tool, origin)
  }, changed)
}
