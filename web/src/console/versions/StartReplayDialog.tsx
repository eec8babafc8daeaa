import { useState } from 'react'
import { apiURL, longCall } from '../../api/routes.ts'
import type { StartReplayRequest, TestCounts } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { draftNumber, isOpen, type TabProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { Choices, FramesFields, lastShift, toFilter } from './parts.tsx'

const sources = ['testSet', 'recorded', 'live'] as const
const maxLiveHours = 30 * 24

interface Props extends TabProps {
  /** Absent: the user chooses a draft or the active revision. */
  draft?: string
  onStarted(id: string): void
  onClose(): void
}

const rarely = 3600_000

type Images = ReturnType<typeof toFilter> | { test_set: string }

/** Says how many images the replay cannot judge. */
function ReducedImages(query: { draft: string; recipe: string } & Images) {
  const text = useTexts(texts).replays
  const { value, error } = useResource(apiURL('/v1/replays/preview', { query }), rarely)
  if (!value) return error ? <ErrorText error={error} /> : <p className="muted">{text.counting}</p>
  if (value.unjudged) return <Note tone="warning">{text.reducedLackPixels(value.unjudged)}</Note>
  return value.reduced > 0 && <p className="muted">{text.allReducedServe(value.reduced)}</p>
}

export function StartReplayDialog({ recipe, user, onStarted, onClose, ...props }: Props) {
  const all = useTexts(texts)
  const text = all.replays
  const drafts = recipe.drafts.filter(isOpen).map((it) => it.id)
  const [draft, setDraft] = useState(props.draft ?? drafts[0] ?? '')
  const [source, setSource] = useState<(typeof sources)[number]>('testSet')
  const [chosenSet, setChosenSet] = useState<string>()
  const [frames, setFrames] = useState(lastShift)
  const [percent, setPercent] = useState('100')
  const [hours, setHours] = useState('8')
  const sets = useResource(apiURL('/v1/testsets', { query: { recipe: recipe.name } })).value
  const testSet = chosenSet ?? sets?.sets[0]?.name ?? recipe.name

  const submit = async () => {
    const request: StartReplayRequest = { draft, recipe: recipe.name, by: user.by }
    if (source === 'testSet') request.testSet = testSet
    if (source === 'recorded') request.filter = toFilter(frames)
    if (source === 'live') {
      request.filter = toFilter({ ...frames, from: '', to: '' })
      const length = `${Math.round(Number(hours) * 3600)}s`
      request.live = { share: Number(percent) / 100, length }
    }
    onStarted((await longCall('POST /v1/replays', { body: request })).replays[0].id)
  }
  const sizeOf = (n: TestCounts | null) =>
    n ? text.setSize(n.escapes + n.defects, n.falseCalls + n.good) : ''
  const number = (label: string, value: string, max: number, set: (value: string) => void) => (
    <Field label={label}>
      <input
        type="number"
        required
        min={0.1}
        max={max}
        step="any"
        value={value}
        onChange={(event) => set(event.target.value)}
      />
    </Field>
  )
  return (
    <FormDialog title={text.start} submit={text.run} onSubmit={submit} onClose={onClose}>
      <p>{text.effect}</p>
      {props.draft === undefined && (
        <Field label={text.judgeWith}>
          <select value={draft} onChange={(event) => setDraft(event.target.value)}>
            {drafts.map((id) => (
              <option key={id} value={id}>
                {all.draft(draftNumber(recipe, id))}
              </option>
            ))}
            {recipe.active && (
              <option value="">{all.activeVersion(recipe.releases?.at(0)?.number ?? 1)}</option>
            )}
          </select>
        </Field>
      )}
      <Choices
        label={text.images}
        options={sources.map((it) => [it, text.sources[it]])}
        value={source}
        onChange={setSource}
      />
      <p className="muted">{text.sourceHints[source]}</p>
      {source === 'testSet' && sets?.sets.length === 0 && <p>{text.noSets}</p>}
      {source === 'testSet' && Boolean(sets?.sets.length) && (
        <Field label={text.sources.testSet}>
          <select value={testSet} onChange={(event) => setChosenSet(event.target.value)}>
            {sets?.sets.map(({ name, counts }) => (
              <option key={name} value={name}>{`${name} (${sizeOf(counts)})`}</option>
            ))}
          </select>
        </Field>
      )}
      {source === 'live' && (
        <div className="versions-row">
          {number(text.share, percent, 100, setPercent)}
          {number(text.hours, hours, maxLiveHours, setHours)}
        </div>
      )}
      {source !== 'testSet' && (
        <FramesFields value={frames} withoutTimes={source === 'live'} onChange={setFrames} />
      )}
      {source === 'testSet' && Boolean(sets?.sets.length) && (
        <ReducedImages draft={draft} recipe={recipe.name} test_set={testSet} />
      )}
      {source === 'recorded' && (
        <ReducedImages draft={draft} recipe={recipe.name} {...toFilter(frames)} />
      )}
    </FormDialog>
  )
}
