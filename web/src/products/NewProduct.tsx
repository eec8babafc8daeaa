import { ImagePlus } from 'lucide-react'
import { useRef, useState } from 'react'
import type { Box, ScreenedImage } from '../wire.ts'
import { api } from './api.ts'
import { Capture, type Camera } from './Capture.tsx'
import { usePolled, useRequest, useText } from '../ui/hooks.ts'
import { Caption, Preview } from './Preview.tsx'
import { Regions } from './Regions.tsx'
import { fromFile, type Sample } from './samples.ts'

/** What this tab knows of a product that it has just created. */
export interface Created {
  name: string
  notes: string[]
  images: { sample: Sample; screened: ScreenedImage }[]
}

const validName = /^[a-z0-9][a-z0-9_-]*$/

/** The cameras seen while the form is open, by their label. Unjudged frames are asked for too: a new camera's are few. */
function useCameras(shown: boolean): Map<string, Camera> {
  const [known] = useState(() => new Map<string, Camera>())
  usePolled(
    async () => {
      if (!shown) return
      for (const { key } of (
        await Promise.all([api.results({}), api.results({ verdict: 'UNDETERMINED' })])
      ).flat()) {
        if (key)
          known.set(`${key.line} / ${key.station} / ${key.camera}`, {
            line: key.line,
            station: key.station,
            camera: key.camera,
          })
      }
    },
    3000,
    shown,
  )
  return known
}

export function NewProduct({
  shown,
  who,
  refusal,
  onCreated,
}: {
  shown: boolean
  who: string
  refusal: string
  onCreated(c: Created): void
}) {
  const p = useText(),
    request = useRequest(),
    cameras = useCameras(shown),
    picker = useRef<HTMLInputElement>(null)
  const [name, setName] = useState(''),
    [cameraLabel, setCameraLabel] = useState(''),
    [problem, setProblem] = useState('')
  const [samples, setSamples] = useState<Sample[]>([]),
    [ignore, setIgnore] = useState<Box[]>([]),
    [grade, setGrade] = useState('standard')
  const [check, setCheck] = useState<{
    of: string
    byId: Map<number, ScreenedImage>
    hidden: number
  }>()
  const [acceptedSelection, setAcceptedSelection] = useState('')

  const camera = cameras.get(cameraLabel)
  const chosen = samples
    .filter((s) => s.good)
    .sort((a, b) => Number(b.source instanceof File) - Number(a.source instanceof File))
  const selection = JSON.stringify([chosen.map((s) => s.id), ignore, grade]),
    checked = check?.of === selection
  const warnings = (s: Sample) => check?.byId.get(s.id)?.warnings.length ?? 0,
    warned = chosen.filter(warnings).length
  const hidden = checked ? check.hidden : 0
  const acceptHidden = hidden > 0 && acceptedSelection === selection
  const mustAccept = hidden > 0 && !acceptHidden
  const complete = validName.test(name) && chosen.length >= 3

  const add = (s: Sample) => setSamples((all) => [...all, s])
  const addFiles = async (files: File[]) => {
    const failed: string[] = []
    for (const file of files) await fromFile(file).then(add, () => failed.push(file.name))
    setProblem(failed.length ? p.unreadable(failed.join(', ')) : '')
  }
  const submit = () =>
    request.run(async () => {
      const place = camera && { line: camera.line, station: camera.station }
      const draft = {
        name,
        grade,
        place,
        images: chosen.map((s) => s.source),
        ignore,
        acceptHidden,
        by: who,
      }
      const made = await api.create(draft, checked ? 'accept_warnings' : 'dry_run')
      if (checked)
        onCreated({
          ...made,
          name,
          images: chosen.map((sample, i) => ({ sample, screened: made.images[i] })),
        })
      else
        setCheck({
          of: selection,
          byId: new Map(chosen.map((s, i) => [s.id, made.images[i]])),
          hidden: made.hidden,
        })
    })

  return (
    <div
      className="draft"
      hidden={!shown}
      onDragOver={(e) => e.preventDefault()}
      onDrop={(e) => {
        e.preventDefault()
        if (!request.busy) void addFiles([...e.dataTransfer.files])
      }}
    >
      <div className="sheet">
        <div>
          <h1>{p.newProduct}</h1>
          <p className="dim">{p.intro}</p>
        </div>
        {refusal && <p className="hint">{refusal}</p>}
        <div className="columns" inert={request.busy}>
          <div className="side">
            <section className="card">
              <label>
                <b>{p.name}</b>
                <input
                  value={name}
                  maxLength={64}
                  aria-invalid={!!name && !validName.test(name)}
                  onChange={(e) => setName(e.target.value.toLowerCase().replaceAll(' ', '-'))}
                />
                <span className="dim">{p.nameRule}</span>
              </label>
              <label>
                <b>{p.station}</b>
                <select value={cameraLabel} onChange={(e) => setCameraLabel(e.target.value)}>
                  <option value="">{p.noStation}</option>
                  {[...cameras.keys()].sort().map((c) => (
                    <option key={c}>{c}</option>
                  ))}
                </select>
                <span className="dim">{p.stationRule}</span>
              </label>
              <label>
                <b>{p.grade}</b>
                <select value={grade} onChange={(e) => setGrade(e.target.value)}>
                  <option value="standard">{p.standard}</option>
                  <option value="fast">{p.fast}</option>
                  <option value="fine">{p.fine}</option>
                </select>
              </label>
            </section>
            {chosen[0] && (
              <section className="card">
                <h2>{p.regions}</h2>
                <p className="dim">{p.regionsHow}</p>
                {hidden > 0 && (
                  <label className="check hint">
                    <input
                      type="checkbox"
                      checked={acceptHidden}
                      onChange={(e) => setAcceptedSelection(e.target.checked ? selection : '')}
                    />
                    {p.acceptHidden(Math.round(100 * hidden))}
                  </label>
                )}
                <Regions sample={chosen[0]} boxes={ignore} onChange={setIgnore} />
              </section>
            )}
          </div>
          <section className="card">
            <h2>
              {samples.length
                ? `${p.images}: ${p.chosen(chosen.length, samples.length)}`
                : p.images}
            </h2>
            <div className="drop">
              <ImagePlus size={22} />
              <span className="grow">{p.drop}</span>
              <button className="plain" onClick={() => picker.current!.click()}>
                {p.choose}
              </button>
              <Capture key={cameraLabel} camera={camera} onSample={add} onProblem={setProblem} />
              <input
                ref={picker}
                type="file"
                accept="image/jpeg,image/png"
                multiple
                hidden
                onChange={(e) => {
                  void addFiles([...e.target.files!])
                  e.target.value = ''
                }}
              />
            </div>
            {problem && (
              <p className="hint" role="alert">
                {problem}
              </p>
            )}
            {chosen.length > 0 && chosen.length < 20 && <p className="dim">{p.few}</p>}
            <ul className="tiles">
              {samples
                .toSorted((a, b) => warnings(b) - warnings(a))
                .map((s) => (
                  <Tile
                    key={s.id}
                    sample={s}
                    screened={check?.byId.get(s.id)}
                    onChoose={(good) =>
                      setSamples((all) => all.map((o) => (o === s ? { ...s, good } : o)))
                    }
                  />
                ))}
            </ul>
          </section>
        </div>
      </div>
      <div className="actions">
        <p className="error" role="alert">
          {request.error}
        </p>
        <p className="grow" role="status">
          {request.busy
            ? p.working
            : !complete
              ? p.needs
              : !checked
                ? ''
                : mustAccept
                  ? p.hidesMost
                  : warned
                    ? p.warned(warned)
                    : p.allAlike}
        </p>
        <button
          className="go"
          disabled={!complete || request.busy || !!refusal || mustAccept}
          onClick={submit}
        >
          {!checked ? p.check : warned ? p.createAnyway : p.create}
        </button>
      </div>
    </div>
  )
}

function Tile({
  sample,
  screened,
  onChoose,
}: {
  sample: Sample
  screened?: ScreenedImage
  onChoose(good: boolean): void
}) {
  const p = useText(),
    refused = screened?.learned === false,
    good = sample.good && !refused
  return (
    <li className={`${good ? '' : 'out'} ${screened?.warnings.length ? 'warned' : ''}`}>
      <Preview sample={sample} screened={screened} />
      <Caption sample={sample} screened={screened} />
      <div className="either" role="group" aria-label={sample.name}>
        <button
          className="tool"
          aria-pressed={good}
          disabled={refused}
          onClick={() => onChoose(true)}
        >
          {p.good}
        </button>
        <button className="tool" aria-pressed={!good} onClick={() => onChoose(false)}>
          {p.leaveOut}
        </button>
      </div>
    </li>
  )
}
