import type { ClassExample } from '../../../../../wire.gen.ts'
import { withMeasuredSizes } from '../../objects/rules.ts'
import { useToolTeaching } from '../../useToolTeaching.ts'
import { bestMatch } from './classes.ts'
import type { Example, Examples } from './useExamples.ts'

/** The id of an example's item. An image knows it before the collection has been read again. */
const idOf = ({ image, item }: Example) => item.id || image.stored?.item || []

/** Teaches a classifier, and lets the edit judge with the new version. */
export function useClassTeaching(tool: string, examples: Examples) {
  const teaching = useToolTeaching(tool, {
    state: JSON.stringify([examples.changes, examples.classes.map((it) => it.number)]),
    adopt: (yaml, taught) => withMeasuredSizes(yaml, taught.yaml),
  })
  return {
    ...teaching,
    matches(example: Example, taught: ClassExample) {
      if (taught.region !== example.region.name || taught.item !== idOf(example)) return false
      const own = examples.all.flatMap((it) => (it.image === example.image ? it.region : []))
      return !taught.object || bestMatch(own, taught.object)?.object === example.region.object
    },
  }
}
