import { ImagePlus } from 'lucide-react'
import { useEffect, useRef, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Box, ScreenedImage } from '../../wire.gen.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { createProduct, fetchRenderedPart, sampleProduct, type StationKey } from './api.ts'
import { Capture } from './Capture.tsx'
import { texts } from './i18n/index.ts'
import { IgnoreRegions } from './IgnoreRegions.tsx'
import { sampleFromFile, type Sample } from './samples.ts'
import './style.css'
import { Tile } from './Tile.tsx'
import { useCameras } from './useCameras.ts'

const validName = /^[a-z0-9][a-z0-9_-]*$/
const minImages = 3
const advisedImages = 20

interface Props {
  /** The station that gets the product, and whose camera is chosen. Without it, the form offers all cameras. */
  station?: StationKey
  /** Fills the form with rendered parts. */
  rendered?: boolean
  onCreated(name: string): void
}

/** What the node said of a selection of images. */
interface Check {
  selection: string
  byId: Map<number, ScreenedImage>
  hidden: number
}

/** The form that teaches a product from good images. It belongs into a Page. */
export function NewProduct({ station, rendered, onCreated }: Props) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const request = useRequest()
  const cameras = useCameras(station)
  const picker = useRef<HTMLInputElement>(null)
  const [name, setName] = useState(rendered ? sampleProduct : '')
  const [chosenCamera, setChosenCamera] = useState<string>()
  const [problem, setProblem] = useState('')
  const [samples, setSamples] = useState<Sample[]>([])
  const [ignore, setIgnore] = useState<Box[]>([])
  const [grade, setGrade] = useState('standard')
  const [check, setCheck] = useState<Check>()
  const [acceptedSelection, setAcceptedSelection] = useState('')
  const [notes, setNotes] = useState<string[]>()

  const cameraLabels = [...cameras.keys()].sort()
  const cameraLabel = chosenCamera ?? (station && cameraLabels[0]) ?? ''
  const camera = cameras.get(cameraLabel)
  const selected = samples
    .filter((sample) => sample.good)
    .sort((a, b) => Number(b.source instanceof File) - Number(a.source instanceof File))
  const selection = JSON.stringify([selected.map((sample) => sample.id), ignore, grade])
  const checked = check?.selection === selection
  const warnings = (sample: Sample) => check?.byId.get(sample.id)?.warnings.length ?? 0
  const score = (sample: Sample) => check?.byId.get(sample.id)?.score ?? 0
  const warned = selected.filter(warnings).length
  const hidden = checked ? check.hidden : 0
  const acceptHidden = hidden > 0 && acceptedSelection === selection
  const mustAccept = hidden > 0 && !acceptHidden
  const complete = validName.test(name) && selected.length >= minImages

  const add = (sample: Sample) => setSamples((all) => [...all, sample])
  const addFiles = async (files: File[]) => {
    const failed: string[] = []
    for (const file of files) await sampleFromFile(file).then(add, () => failed.push(file.name))
    setProblem(failed.length ? text.unreadable(failed.join(', ')) : '')
  }

  const filled = useRef(false)
  useEffect(() => {
    if (!rendered || filled.current) return
    filled.current = true
    request.run(async () => {
      for (let n = 0; n < advisedImages; n++) await addFiles([await fetchRenderedPart('good', n)])
    })
  }, [rendered])

  const submit = () =>
    request.run(async () => {
      const place = station ?? (camera && { line: camera.line, station: camera.station })
      const images = selected.map((sample) => sample.source)
      const draft = { name, grade, place, images, ignore, acceptHidden, by: operator }
      const response = await createProduct(draft, checked ? 'accept_warnings' : 'dry_run')
      if (!checked) {
        const byId = new Map(selected.map((sample, i) => [sample.id, response.images[i]]))
        setCheck({ selection, byId, hidden: response.hiddenShare })
      } else if (response.notes.length > 0) setNotes(response.notes)
      else onCreated(name)
    })

  const intro = rendered ? text.rendered : text.intro
  const statusText = () => {
    if (request.busy) return text.working
    if (!complete) return text.incomplete
    if (!checked) return ''
    if (mustAccept) return text.hidesMost
    return warned ? text.warned(warned) : text.noWarnings
  }
  const submitLabel = () => {
    if (!checked) return text.check
    return warned ? text.createAnyway : text.create
  }

  if (notes) {
    return (
      <Card title={text.created(name)}>
        {notes.map((note) => (
          <Note key={note} tone="warning">
            <span lang="en">{note}</span>
          </Note>
        ))}
        <button className="button-primary" onClick={() => onCreated(name)}>
          {text.next}
        </button>
      </Card>
    )
  }

  return (
    <div
      className="teach"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault()
        if (!request.busy) void addFiles([...event.dataTransfer.files])
      }}
    >
      <div className="teach-columns" inert={request.busy}>
        <div className="teach-side">
          <Card title={text.product}>
            <Field label={text.name} hint={text.nameRule}>
              <input
                value={name}
                maxLength={64}
                readOnly={rendered}
                aria-invalid={!!name && !validName.test(name)}
                onChange={(event) => setName(event.target.value.toLowerCase().replaceAll(' ', '-'))}
              />
            </Field>
            {!rendered && (
              <Field label={text.station} hint={text.stationRule}>
                <select
                  value={cameraLabel}
                  onChange={(event) => setChosenCamera(event.target.value)}
                >
                  <option value="">{text.noStation}</option>
                  {cameraLabels.map((label) => (
                    <option key={label}>{label}</option>
                  ))}
                </select>
              </Field>
            )}
            <Field label={text.grade}>
              <select value={grade} onChange={(event) => setGrade(event.target.value)}>
                <option value="standard">{text.standard}</option>
                <option value="fast">{text.fast}</option>
                <option value="fine">{text.fine}</option>
              </select>
            </Field>
          </Card>
          {selected[0] && (
            <Card title={text.regions}>
              <p className="muted">{text.regionsHint}</p>
              {hidden > 0 && (
                <label className="check hint">
                  <input
                    type="checkbox"
                    checked={acceptHidden}
                    onChange={(event) =>
                      setAcceptedSelection(event.target.checked ? selection : '')
                    }
                  />
                  {text.acceptHidden(Math.round(100 * hidden))}
                </label>
              )}
              <IgnoreRegions sample={selected[0]} boxes={ignore} onChange={setIgnore} />
            </Card>
          )}
        </div>
        <Card
          title={text.images}
          actions={samples.length > 0 && <b>{text.chosen(selected.length, samples.length)}</b>}
        >
          <p className="muted">{check ? text.checkedHint : intro}</p>
          <div className="drop-zone">
            <ImagePlus size={22} />
            <span className="grow">{text.drop}</span>
            <button className="button-secondary" onClick={() => picker.current!.click()}>
              {text.choose}
            </button>
            {camera && (
              <Capture key={cameraLabel} camera={camera} onSample={add} onProblem={setProblem} />
            )}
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
          <ul className="teach-tiles">
            {samples
              .toSorted((a, b) => warnings(b) - warnings(a) || score(b) - score(a))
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
          {selected.length > 0 && selected.length < advisedImages && (
            <p className="muted">{text.fewImages}</p>
          )}
        </Card>
      </div>
      <div className="actions">
        <ErrorText error={request.error} />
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
