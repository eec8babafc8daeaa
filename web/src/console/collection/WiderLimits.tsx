import { useMemo, useState } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { longCall } from '../../api/routes.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { WiderLimit, WidenLimitsResponse } from '../../wire.gen.ts'
import { useAnswer } from '../products/try/useAnswer.ts'
import { Card, ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { useShownSet } from './context.ts'
import { texts } from './i18n/index.ts'
import { ImageGrid } from './ImageGrid.tsx'

function Images({ label, ids }: { label: string; ids: string[] }) {
  const { entries } = useShownSet()
  const shown = entries.filter(({ item }) => ids.includes(item.id))
  return <ImageGrid label={label} entries={shown} pageSize={6} />
}

/** What the engineer gives up with the offered limits. */
function Price({ offer }: { offer: WidenLimitsResponse }) {
  const text = useTexts(texts).limits
  const { wouldPass, reducedImages, reducedFrames } = offer
  return (
    <>
      <Note tone={wouldPass.length > 0 ? 'bad' : 'neutral'}>
        <p>{text.wouldPass(wouldPass.length)}</p>
        {reducedImages + reducedFrames > 0 && <p>{text.reduced(reducedImages, reducedFrames)}</p>}
      </Note>
      <Images label={text.wouldPass(wouldPass.length)} ids={wouldPass} />
    </>
  )
}

/** Offers the limits that would admit the good images which the tested version refuses (ADR 0094). */
export function WiderLimits({ onWidened }: { onWidened(draft: string): void }) {
  const text = useTexts(texts).limits
  const { name, draft, entries, user } = useShownSet()
  const request = useRequest()
  // The node leaves a kept limit out of its next offer, so the page remembers that limit's row.
  const [kept, setKept] = useState<WiderLimit[]>([])
  const ask = (signal?: AbortSignal, accept?: string) =>
    longCall('POST /v1/collections/{recipe}/widen', {
      path: { recipe: name },
      body: { draft, keep: kept.map(({ key }) => key), accept, by: user.by },
      signal,
    })
  const labels = entries.map(({ item }) => item.id + item.kind).join()
  const { value: offer, pending, error } = useAnswer(useMemo(() => ask, [kept, labels]))
  const offered = offer?.limits.filter(({ key }) => !kept.some((it) => it.key === key)) ?? []
  const rows = [...offered, ...kept].sort((a, b) => a.key.localeCompare(b.key))
  const toggle = (limit: WiderLimit) =>
    setKept(kept.includes(limit) ? kept.filter((it) => it !== limit) : [...kept, limit])
  const widen = () =>
    request.run(async ({ signal }) => onWidened((await ask(signal, offer!.offer)).draft))
  return (
    <Card title={text.title}>
      {rows.length > 0 && <p>{text.intro}</p>}
      {rows.map((limit) => (
        <label key={limit.key} className="check">
          <input type="checkbox" checked={!kept.includes(limit)} onChange={() => toggle(limit)} />
          {text.change(
            text.names[limit.key] ?? limit.key,
            limit.from.join('–'),
            limit.to.join('–'),
            limit.images.length,
          )}
        </label>
      ))}
      {pending && <progress aria-label={text.measuring} />}
      <ErrorText error={error || request.error} />
      {offer?.offer && !pending && (
        <>
          <Images label={text.admitted} ids={offered.flatMap(({ images }) => images)} />
          <Price offer={offer} />
          <div className="button-row">
            <Button primary disabled={request.busy} onClick={widen}>
              {text.action}
            </Button>
          </div>
        </>
      )}
      {offer && !pending && offer.stillRefused.length > 0 && (
        <Fold title={text.stillRefused(offer.stillRefused.length)}>
          <p>{text.stillRefusedHint}</p>
          <Images label={text.stillRefused(offer.stillRefused.length)} ids={offer.stillRefused} />
        </Fold>
      )}
    </Card>
  )
}
