import type { TeachCollectionResponse } from '../../../../../wire.gen.ts'
import { useToolTeaching } from '../../useToolTeaching.ts'
import { withTaughtRules } from './boxes.ts'
import { withRenamedClasses, type Renamed } from './classNames.ts'
import type { Labels } from './useLabels.ts'

/** Teaches a detector from the confirmed images, and lets the edit judge with the new version. */
export function useDetectorTeaching(tool: string, labels: Labels, renamed: Renamed) {
  return useToolTeaching(tool, {
    state: JSON.stringify(labels.confirmed.map(labels.boxesOf)),
    prepare: (yaml) => withRenamedClasses(yaml, tool, renamed),
    adopt: (yaml: string, taught: TeachCollectionResponse) =>
      withTaughtRules(yaml, tool, taught.yaml, taught.detector!),
  })
}
