// From a video of a belt to the first images of a new product. It is loaded on demand.
import { ArrowLeft } from 'lucide-react'
import { useEffect, useState, type ReactNode } from 'react'
import { longCall } from '../../api/routes.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { BeltProposal, ProposeBeltRequest } from '../../wire.gen.ts'
import type { StationName } from '../stations/api.ts'
import { ErrorText, Page } from '../ui/layout.tsx'
import { Steps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { User } from '../versions/api.ts'
import { Button } from '../versions/parts.tsx'
import { fetchWindows, firstMarks, restoreMarks, storeMarks, type Marks } from './api.ts'
import { texts } from './i18n/index.ts'
import { Marking } from './Marking.tsx'
import './style.css'
import { Tracks } from './Tracks.tsx'
import { VideoChoice } from './VideoChoice.tsx'
import { Windows } from './Windows.tsx'

interface Props {
  name: string
  /** The name is valid and free. */
  hasName: boolean
  nameField: ReactNode
  /** The names of the products that exist. */
  taken: string[]
  /** A video that was dropped on New product. */
  file?: File
  station?: StationName
  user: User
  backLink: string
  onName(name: string): void
  onStation(station?: StationName): void
  /** Gets the windows, whose folders good and bad are their labels, and the recipe's section "belt". */
  onDone(windows: File[], belt: string): void
}

/** The settings that a person has changed. The node proposes the others. */
export type Settings = Pick<ProposeBeltRequest, 'direction' | 'line' | 'maxSpeed' | 'window'>

export default function NewBelt(props: Props) {
  const { name, hasName, nameField, taken, file, station, user, onName, onStation, onDone } = props
  const text = useTexts(texts)
  const request = useRequest()
  const [saved] = useState(() => {
    const found = restoreMarks()
    return file || taken.includes(found?.name ?? '') ? undefined : found
  })
  const [marks, setMarks] = useState(saved?.marks)
  const [settings, setSettings] = useState<Settings>({})
  const [proposal, setProposal] = useState<BeltProposal>()
  const [windows, setWindows] = useState<File[]>()
  const [work, setWork] = useState('')
  useEffect(() => onName(name || (saved?.name ?? '')), [])
  useEffect(() => storeMarks(name, marks), [name, marks])

  const run = (title: string, job: (signal: AbortSignal) => Promise<void>) => {
    setWork(title)
    request.run(({ signal }) => job(signal))
  }
  const propose = ({ video, area, frames }: Marks, chosen: Settings) =>
    run(text.following, async (signal) => {
      const marked = frames.filter(({ parts }) => parts.length > 0)
      const body = { recipe: name, box: area, marked, ...chosen, by: user.by }
      const path = { id: video.id }
      setProposal(await longCall('POST /v1/belt-videos/{id}/propose', { path, body, signal }))
      setSettings(chosen)
    })
  const accept = ({ video }: Marks, labelled: File[]) =>
    run(text.storing, async (signal) => {
      const path = { id: video.id }
      const body = { noWindows: true, by: user.by }
      const { yaml } = await longCall('POST /v1/belt-videos/{id}/accept', { path, body, signal })
      onDone(labelled, yaml)
    })

  const step = [marks, proposal, windows].filter(Boolean).length
  const goBack = [
    () => setMarks(undefined),
    () => setProposal(undefined),
    () => setWindows(undefined),
  ][step - 1]
  const actions = goBack ? (
    <Button disabled={request.busy} onClick={goBack}>
      {text.backTo[step - 1]}
    </Button>
  ) : (
    <a className="button-secondary" href={props.backLink}>
      <ArrowLeft size={16} aria-hidden />
      {text.back}
    </a>
  )
  const { title, hint } = text.steps[step]
  return (
    <Page className="belt" title={text.title(step + 1, title)} summary={hint} actions={actions}>
      <ErrorText error={request.error} />
      {request.busy && <Steps steps={[work]} at={0} onCancel={request.cancel} />}
      <div className="belt-step" inert={request.busy}>
        {!marks && (
          <VideoChoice
            {...{ nameField, file, station, user, onStation }}
            onVideo={(video, proposedName) => {
              onName(name || proposedName)
              setMarks(firstMarks(video))
            }}
          />
        )}
        {marks && !proposal && (
          <Marking
            {...{ marks, nameField, hasName }}
            onChange={setMarks}
            onDone={() => propose(marks, {})}
          />
        )}
        {marks && proposal && !windows && (
          <Tracks
            video={marks.video}
            proposal={proposal}
            onSettings={(change) => propose(marks, { ...settings, ...change })}
            onDone={() =>
              run(text.cutting, async (signal) =>
                setWindows(await fetchWindows(marks.video, signal)),
              )
            }
          />
        )}
        {marks && windows && <Windows windows={windows} onDone={(it) => accept(marks, it)} />}
      </div>
    </Page>
  )
}
