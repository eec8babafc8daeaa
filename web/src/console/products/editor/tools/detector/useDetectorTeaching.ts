import type { TeachCollectionResponse } from '../../../../../wire.gen.ts'
import type { StripImage } from '../../../try/api.ts'
import { useEditing } from '../../context.ts'
import { useToolTeaching } from '../../useToolTeaching.ts'
import { withTaughtRules } from './boxes.ts'
import type { Labels } from './useLabels.ts'

/** Teaches a detector from the confirmed images, and lets the edit judge with the new version. */
export function useDetectorTeaching(tool: string, labels: Labels) {
  const { collection } = useEditing()
  const idOf = (image: StripImage) => collection.itemOf(image).id || image.stored?.item || ''
  const adopt = (yaml: string, taught: TeachCollectionResponse) =>
    withTaughtRules(yaml, tool, taught.yaml, taught.detector!)
  const teaching = useToolTeaching(tool, {
    state: String(labels.confirmations),
    items: () => labels.confirmed.map(idOf).filter(Boolean),
    adopt,
  })
  return { ...teaching, idOf }
}
