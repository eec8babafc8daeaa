import { ImagePlus } from 'lucide-react'
import { useRef, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { usePolled, useRequest } from '../../ui/hooks.ts'
import type { Box, ScreenedImage } from '../../wire.gen.ts'
import { api } from '../products/api.ts'
import { Capture, type Camera } from './Capture.tsx'
import { Caption, Preview } from './Preview.tsx'
import { IgnoreRegions } from './IgnoreRegions.tsx'
import { sampleFromFile, type Sample } from './samples.ts'

/** What this tab knows of a product that it has just created. */
export interface Created {
  name: string
  notes: string[]
  images: { sample: Sample; screened: ScreenedImage }[]
}

const validName = /^[a-z0-9][a-z0-9_-]*$/

/** The cameras seen while the form is open, by label. Unjudged frames are listed too, to find a new camera. */
function useCameras(shown: boolean): Map<string, Camera> {
  const [known] = useState(() => new Map<string, Camera>())
  usePolled(
    async () => {
      if (!shown) return
      const lists = await Promise.all([api.results({}), api.results({ verdict: 'UNDETERMINED' })])
      for (const { key } of lists.flat()) {
        if (key) {
          known.set(`${key.line} / ${key.station} / ${key.camera}`, {
            line: key.line,
            station: key.station,
            camera: key.camera,
          })
        }
      }
    },
    3000,
    shown,
  )
  return known
}

export function NewProduct({
  shown,
  operator,
  onCreated,
}: {
  shown: boolean
  operator: string
  onCreated(created: Created): void
}) {
  const { t } = useApp()
  const request = useRequest()
  const cameras = useCameras(shown)
  const picker = useRef<HTMLInputElement>(null)
  const [name, setName] = useState('')
  const [cameraLabel, setCameraLabel] = useState('')
  const [problem, setProblem] = useState('')
  const [samples, setSamples] = useState<Sample[]>([])
  const [ignore, setIgnore] = useState<Box[]>([])
  const [grade, setGrade] = useState('standard')
  const [check, setCheck] = useState<{
    selection: string
    byId: Map<number, ScreenedImage>
    hidden: number
  }>()
  const [acceptedSelection, setAcceptedSelection] = useState('')

  const camera = cameras.get(cameraLabel)
  const selected = samples
    .filter((sample) => sample.good)
    .sort((a, b) => Number(b.source instanceof File) - Number(a.source instanceof File))
  const selection = JSON.stringify([selected.map((sample) => sample.id), ignore, grade])
  const checked = check?.selection === selection
  const warnings = (sample: Sample) => check?.byId.get(sample.id)?.warnings.length ?? 0
  const warned = selected.filter(warnings).length
  const hidden = checked ? check.hidden : 0
  const acceptHidden = hidden > 0 && acceptedSelection === selection
  const mustAccept = hidden > 0 && !acceptHidden
  const complete = validName.test(name) && selected.length >= 3

  const add = (sample: Sample) => setSamples((all) => [...all, sample])
  const addFiles = async (files: File[]) => {
    const failed: string[] = []
    for (const file of files) await sampleFromFile(file).then(add, () => failed.push(file.name))
    setProblem(failed.length ? t.products.unreadable(failed.join(', ')) : '')
  }
  const submit = () =>
    request.run(async () => {
      const place = camera && { line: camera.line, station: camera.station }
      const draft = {
        name,
        grade,
        place,
        images: selected.map((sample) => sample.source),
        ignore,
        acceptHidden,
        by: operator,
      }
      const response = await api.create(draft, checked ? 'accept_warnings' : 'dry_run')
      if (checked) {
        onCreated({
          ...response,
          name,
          images: selected.map((sample, i) => ({ sample, screened: response.images[i] })),
        })
      } else {
        setCheck({
          selection,
          byId: new Map(selected.map((sample, i) => [sample.id, response.images[i]])),
          hidden: response.hiddenShare,
        })
      }
    })

  const statusText = () => {
    if (request.busy) return t.products.working
    if (!complete) return t.products.incomplete
    if (!checked) return ''
    if (mustAccept) return t.products.hidesMost
    return warned ? t.products.warned(warned) : t.products.noWarnings
  }
  const submitLabel = () => {
    if (!checked) return t.products.check
    return warned ? t.products.createAnyway : t.products.create
  }

  return (
    <div
      className="draft"
      hidden={!shown}
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault()
        if (!request.busy) void addFiles([...event.dataTransfer.files])
      }}
    >
      <div className="sheet">
        <div>
          <h1>{t.products.newProduct}</h1>
          <p className="muted">{t.products.intro}</p>
        </div>
        <div className="columns" inert={request.busy}>
          <div className="side">
            <section className="card">
              <label>
                <b>{t.products.name}</b>
                <input
                  value={name}
                  maxLength={64}
                  aria-invalid={!!name && !validName.test(name)}
                  onChange={(event) =>
                    setName(event.target.value.toLowerCase().replaceAll(' ', '-'))
                  }
                />
                <span className="muted">{t.products.nameRule}</span>
              </label>
              <label>
                <b>{t.products.station}</b>
                <select
                  value={cameraLabel}
                  onChange={(event) => setCameraLabel(event.target.value)}
                >
                  <option value="">{t.products.noStation}</option>
                  {[...cameras.keys()].sort().map((label) => (
                    <option key={label}>{label}</option>
                  ))}
                </select>
                <span className="muted">{t.products.stationRule}</span>
              </label>
              <label>
                <b>{t.products.grade}</b>
                <select value={grade} onChange={(event) => setGrade(event.target.value)}>
                  <option value="standard">{t.products.standard}</option>
                  <option value="fast">{t.products.fast}</option>
                  <option value="fine">{t.products.fine}</option>
                </select>
              </label>
            </section>
            {selected[0] && (
              <section className="card">
                <h2>{t.products.regions}</h2>
                <p className="muted">{t.products.regionsHint}</p>
                {hidden > 0 && (
                  <label className="checkbox hint">
                    <input
                      type="checkbox"
                      checked={acceptHidden}
                      onChange={(event) =>
                        setAcceptedSelection(event.target.checked ? selection : '')
                      }
                    />
                    {t.products.acceptHidden(Math.round(100 * hidden))}
                  </label>
                )}
                <IgnoreRegions sample={selected[0]} boxes={ignore} onChange={setIgnore} />
              </section>
            )}
          </div>
          <section className="card">
            <h2>
              {samples.length
                ? `${t.products.images}: ${t.products.chosen(selected.length, samples.length)}`
                : t.products.images}
            </h2>
            <div className="drop-zone">
              <ImagePlus size={22} />
              <span className="grow">{t.products.drop}</span>
              <button className="button-secondary" onClick={() => picker.current!.click()}>
                {t.products.choose}
              </button>
              <Capture key={cameraLabel} camera={camera} onSample={add} onProblem={setProblem} />
              <input
                ref={picker}
                type="file"
                accept="image/jpeg,image/png"
                multiple
                hidden
                onChange={(event) => {
                  void addFiles([...event.target.files!])
                  event.target.value = ''
                }}
              />
            </div>
            {problem && (
              <p className="hint" role="alert">
                {problem}
              </p>
            )}
            {selected.length > 0 && selected.length < 20 && (
              <p className="muted">{t.products.fewImages}</p>
            )}
            <ul className="tiles">
              {samples
                .toSorted((a, b) => warnings(b) - warnings(a))
                .map((sample) => (
                  <Tile
                    key={sample.id}
                    sample={sample}
                    screened={check?.byId.get(sample.id)}
                    onChoose={(good) =>
                      setSamples((all) =>
                        all.map((other) => (other === sample ? { ...sample, good } : other)),
                      )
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
          {statusText()}
        </p>
        <button
          className="button-primary"
          disabled={!complete || request.busy || mustAccept}
          onClick={submit}
        >
          {submitLabel()}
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
  const { t } = useApp()
  const refused = screened?.learned === false
  const good = sample.good && !refused
  return (
    <li className={`${good ? '' : 'excluded'} ${screened?.warnings.length ? 'warned' : ''}`}>
      <Preview sample={sample} screened={screened} />
      <Caption sample={sample} screened={screened} />
      <div className="toggle-group" role="group" aria-label={sample.name}>
        <button
          className="tool-button"
          aria-pressed={good}
          disabled={refused}
          onClick={() => onChoose(true)}
        >
          {t.products.good}
        </button>
        <button className="tool-button" aria-pressed={!good} onClick={() => onChoose(false)}>
          {t.products.leaveOut}
        </button>
      </div>
    </li>
  )
}
