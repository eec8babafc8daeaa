import { useState } from 'react'
import type { StationName } from '../stations/api.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { sourceOf, useLatestFrames } from './useLatestFrames.ts'

/** The latest setup frame of one camera, and the control that chooses the camera. */
export function useChosenFrame(station: StationName) {
  const text = useTexts(texts)
  const { frames, error } = useLatestFrames(station)
  const [source, setSource] = useState('')
  if (!source && frames.length > 0) setSource(sourceOf(frames[0]))
  const frame = frames.find((it) => sourceOf(it) === source)
  const chooser = (
    <>
      {source && (
        <Field label={text.camera}>
          <select value={source} onChange={(e) => setSource(e.target.value)}>
            {[...new Set([...frames.map(sourceOf), source])].map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </Field>
      )}
      {!frame && <Note tone="neutral">{text.noImage}</Note>}
      <ErrorText error={error} />
    </>
  )
  return { frame, chooser }
}
