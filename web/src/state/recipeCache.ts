// The recipe revisions of listed results, each fetched once.
import type { Board } from './item.ts'
import { Refused, type Node } from '../api/client.ts'
import type { Recipe } from '../wire.ts'

const none: Recipe = { references: [], classes: {}, pxPerMm: {} }
const retryAfter = 3000 // milliseconds

export class Recipes {
  private readonly known = new Map<string, Recipe | undefined>()

  constructor(
    private readonly node: Node,
    private readonly changed: () => void,
  ) {}

  /** The recipe that judged a result: undefined while it is on its way, and an empty one where the node has none. */
  of(b: Board): Recipe | undefined {
    const ref = b.result.judgements.find((j) => j.recipe?.name)?.recipe
    if (!ref) return none
    const key = `${ref.name}/${ref.revision}`,
      keep = (r: Recipe) => {
        this.known.set(key, r)
        this.changed()
      }
    if (!this.known.has(key)) {
      this.known.set(key, undefined)
      this.node.recipe(ref.name, ref.revision).then(keep, (e: unknown) => {
        if (e instanceof Refused) keep(none)
        else
          setTimeout(() => {
            this.known.delete(key)
            this.changed()
          }, retryAfter)
      })
    }
    return this.known.get(key)
  }
}
