import { useEffect, useState } from 'react'
import { useApp } from '../app/context.ts'
import type { Result } from '../wire.gen.ts'
import { listPreviousResults } from './api.ts'
import { countLightChanges, isOtherwiseLit, lightingWindow } from './lighting.ts'

/** Enough frames of a camera to fill the window of each of its views, if it has up to eight. */
const framesToRead = 8 * lightingWindow

/** Warns if most of the camera's frames up to this one were lit otherwise than the taught images. */
export function LightingWarning({ result }: { result: Result }) {
  const { t } = useApp()
  const [count, setCount] = useState(0)
  const differs = isOtherwiseLit(result)
  useEffect(() => {
    if (!differs) return
    const abort = new AbortController()
    listPreviousResults(result, abort.signal, framesToRead).then(
      (previous) => setCount(countLightChanges(result, previous)),
      () => {
        // The banner reports an unreachable node.
      },
    )
    return () => abort.abort()
  }, [result.id, differs])
  return count > 0 && <p className="hint">{t.lightingDiffers(count, lightingWindow)}</p>
}
