import { useEffect, useState } from 'react'
import { RefusedError } from '../api/http.ts'
import {
  fetchGoodImage,
  imageOf,
  templateOf,
  typicalImageOf,
  type ImageSource,
} from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { ReviewItem } from '../state/item.ts'
import type { GoodImageResponse } from '../wire.gen.ts'
import { useImageFailure } from './useImage.ts'

/** The image that a part is compared with. */
export interface Reference {
  /** reference is the recipe's template, the only kind that is aligned with the part. */
  kind: 'reference' | 'lastGood' | 'typical'
  /** Undefined while it is loading. */
  source?: ImageSource
  serial?: string
}

function toReference(
  item: ReviewItem,
  { result, typical }: GoodImageResponse,
): Reference | undefined {
  if (result) return { kind: 'lastGood', source: imageOf(result), serial: result.frame?.serial }
  return typical ? { kind: 'typical', source: typicalImageOf(item.result) } : undefined
}

/** The recipe's template, else the last good part, else the model's most typical image, else nothing. */
export function useReference(item: ReviewItem | undefined): Reference | undefined {
  const recipe = useApp().store.recipeOf(item)
  const [loaded, setLoaded] = useState<{ itemID: string; reference?: Reference }>({
    itemID: '',
    reference: { kind: 'reference' },
  })
  const [failed, setFailed] = useImageFailure()
  const lacksTemplate = recipe?.references.length === 0

  useEffect(() => {
    if (!item || !lacksTemplate || failed) return
    const abort = new AbortController()
    fetchGoodImage(item.id, abort.signal).then(
      (good) => setLoaded({ itemID: item.id, reference: toReference(item, good) }),
      (error: unknown) => {
        if (abort.signal.aborted) return
        setLoaded({ itemID: item.id })
        setFailed(!(error instanceof RefusedError))
      },
    )
    return () => abort.abort()
  }, [item?.id, lacksTemplate, failed])

  if (item && recipe && !lacksTemplate) {
    const source = templateOf(item.result, recipe.references)
    return source && { kind: 'reference', source }
  }
  if (loaded.itemID === item?.id) return loaded.reference
  // Until the answer arrives the panes keep their layout, but show no image of another product.
  return loaded.reference && { kind: loaded.reference.kind }
}
