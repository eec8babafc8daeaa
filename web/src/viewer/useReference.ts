import { useEffect, useState } from 'react'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { goodImageOf, pictureOf, Refused, templateOf, typicalOf, type Source } from '../api/client.ts'
import { useFailure } from './useImage.ts'

/** What a part is compared with. Only a template is aligned with it. Without a source it is still on its way. */
export interface Reference {
  kind: 'reference' | 'lastGood' | 'typical'
  source?: Source
  serial?: string
}

/** The recipe's template, else the last good part, else the model's most typical image, else nothing. */
export function useReference(board: Board | undefined): Reference | undefined {
  const recipe = useStation().station.recipeOf(board)
  const [found, setFound] = useState<{ of: string; reference?: Reference }>({
    of: '',
    reference: { kind: 'reference' },
  })
  const [failed, setFailed] = useFailure(),
    untemplated = recipe?.references.length === 0
  useEffect(() => {
    if (!board || !untemplated || failed) return
    const gone = new AbortController()
    goodImageOf(board.id, gone.signal).then(
      ({ result, typical }) =>
        setFound({
          of: board.id,
          reference: result
            ? { kind: 'lastGood', source: pictureOf(result), serial: result.frame?.serial }
            : typical
              ? { kind: 'typical', source: typicalOf(board.result) }
              : undefined,
        }),
      (e: unknown) => {
        if (gone.signal.aborted) return
        setFound({ of: board.id })
        setFailed(!(e instanceof Refused))
      },
    )
    return () => gone.abort()
  }, [board?.id, untemplated, failed])
  if (board && recipe && !untemplated) {
    const source = templateOf(board.result, recipe.references)
    return source && { kind: 'reference', source }
  }
  // Until the answer comes, the panes stay as they are, but show no image of another product.
  return found.of === board?.id
    ? found.reference
    : found.reference && { kind: found.reference.kind }
}
