// The last frames of a station in setup mode, with what its recipe would make of them.
import { Plus } from 'lucide-react'
import { useState } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { causeIn, distinct } from '../../details/explanation.ts'
import { CauseText, useDefectText } from '../../details/Reasons.tsx'
import { formatTime } from '../../i18n/index.ts'
import { parseVerdict, toReviewItem } from '../../state/item.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Explanation } from '../../ui/Explanation.tsx'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import type { Result, Station } from '../../wire.gen.ts'
import { Card, Loaded } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { nameOf, stationQuery } from './api.ts'
import { texts } from './i18n/index.ts'

const shownFrames = 12
/** Pixels. */
const widths = { thumbnail: 300, large: 1600 }

export function SetupFrames({ station, canTeach }: { station: Station; canTeach: boolean }) {
  const { t, language } = useApp()
  const text = useTexts(texts).frames
  const query = { ...stationQuery(station), limit: shownFrames }
  const list = useResource(apiURL('/v1/stations/frames', { query }), 2000)
  // The frames hold still under the pointer or the focus, so that a click opens the one that was meant.
  const [held, setHeld] = useState<Result[]>()
  const [opened, setOpened] = useState<Result>()
  const labelOf = ({ key, received }: Result) => `${key.camera}, ${formatTime(received!, language)}`

  const teach = canTeach && Boolean(list.value?.frames.length) && (
    <a className="button-secondary" href={href('products', { new: 'true', ...nameOf(station) })}>
      <Plus size={17} aria-hidden /> {text.teach}
    </a>
  )
  return (
    <Card title={text.title} actions={teach}>
      <Loaded from={list}>
        {({ frames, keptFrames, keptFor }) => (
          <>
            {frames.length === 0 && <p className="muted">{text.none}</p>}
            <div
              className="station-frames"
              onPointerEnter={() => setHeld(frames)}
              onPointerLeave={() => setHeld(undefined)}
            >
              {(held ?? frames).map((frame) => (
                <button
                  key={frame.id}
                  onClick={() => setOpened(frame)}
                  onFocus={(e) => e.target.matches(':focus-visible') && setHeld(held ?? frames)}
                  onBlur={() => setHeld(undefined)}
                >
                  <QueuedImage src={previewURL(frame.id, widths.thumbnail)} alt="" />
                  <span>{labelOf(frame)}</span>
                  {isJudged(frame) && <WouldBe frame={frame} />}
                </button>
              ))}
            </div>
            <Explanation>
              {text.kept(keptFrames, parseFloat(keptFor ?? '0') / 3600)}
              {frames.some(isJudged) && ` ${text.verdicts}`}
            </Explanation>
          </>
        )}
      </Loaded>
      {opened && (
        <Dialog
          title={labelOf(opened)}
          className="station-frame"
          onClose={() => setOpened(undefined)}
        >
          <img src={previewURL(opened.id, widths.large)} alt={text.image} />
          <div className="button-row">
            {isJudged(opened) && <WouldBe frame={opened} />}
            <span className="grow">{isJudged(opened) && <Why frame={opened} />}</span>
            <button className="button-secondary" onClick={() => setOpened(undefined)}>
              {t.close}
            </button>
          </div>
        </Dialog>
      )}
    </Card>
  )
}

/** False while the station has no recipe. */
const isJudged = ({ judgements }: Result) => judgements[0].reason !== 'UNKNOWN_RECIPE'

const WouldBe = ({ frame }: { frame: Result }) => (
  <VerdictBadge verdict={parseVerdict(frame.judgements[0].verdict)} />
)

/** Why the recipe would not pass a frame. */
function Why({ frame }: { frame: Result }) {
  const defectText = useDefectText()
  const cause = causeIn(frame.judgements[0])
  if (cause) return <CauseText cause={cause} withoutLink />
  const item = toReviewItem(frame)
  return distinct(item.defects.map((defect) => defectText(item, defect)))
}
