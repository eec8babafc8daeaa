import { useEffect, useRef } from 'react'
import { hasFullImage } from '../../../api/images.ts'
import { apiURL } from '../../../api/routes.ts'
import { addImages } from '../../collection/additions.ts'
import { filters, isForTeaching } from '../../collection/images.ts'
import { useResource } from '../../ui/useResource.ts'
import type { Trial } from '../try/TryPanel.tsx'
import { useEditing } from './context.ts'

/**
 * Shows a whole good image in place of a template that teaching has cut out, except while the template itself is
 * needed. A product that was taught on the command line has no collection, so it gets its latest part that passed.
 */
export function useWholeImage(trial: Trial, needsTemplate: boolean): void {
  const { name, readOnly, template, collection } = useEditing()
  const { cutFrom } = template
  const good = collection.images.filter((image) => {
    const item = collection.itemOf(image)
    const { format, width, height } = item.image ?? {}
    const fits = !width || (width === cutFrom?.width && height === cutFrom.height)
    return cutFrom && filters.good(item) && fits && format !== 'IMAGE_FORMAT_REDUCED'
  })
  const lacksImage = cutFrom && !readOnly && collection.isLoaded && good.length === 0
  const query = { recipe: name, verdict: ['PASS' as const], full_size: true, page_size: 1 }
  const latest = useResource(lacksImage ? apiURL('/v1/results', { query }) : undefined, 3600_000)
  const passed = latest.value?.results.find(hasFullImage)
  const recorded = collection.images.find((it) => 'result' in it && it.result === passed?.id)
  useEffect(() => {
    if (!passed || recorded) return
    const { serial, view, reference } = passed.frame ?? {}
    void addImages(name, [{ result: passed.id, name: serial || passed.id.slice(0, 8) }], {
      view,
      reference,
    })
  }, [passed?.id])

  const whole = good.find((it) => isForTeaching(collection.itemOf(it))) ?? good.at(0) ?? recorded
  const opened = useRef(whole)
  useEffect(() => {
    if (whole && !needsTemplate && !trial.image) {
      opened.current = whole
      trial.setImage(whole)
      collection.select([])
    } else if (needsTemplate && trial.image === opened.current) trial.setImage(undefined)
  }, [!whole, needsTemplate, template.key])
}
