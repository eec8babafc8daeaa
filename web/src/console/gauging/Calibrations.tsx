import { Download } from 'lucide-react'
import { useState } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL, call, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { ChangeWarnings } from '../../problems/Warnings.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { Calibration, Station } from '../../wire.gen.ts'
import { inSetup, nameOf } from '../stations/api.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import './style.css'
import { FitOverlay, FitSummary } from './TargetFit.tsx'
import { useChosenFrame } from './useChosenFrame.tsx'

const previewWidth = 900

const isSame = (a: Calibration, b: Calibration) => a.camera === b.camera && a.name === b.name

/** The revisions of a station's cameras. In production, a station without any shows nothing. */
export function Calibrations({ station }: { station: Station }) {
  const { isEngineer, operator } = useApp()
  const { calibration: text, camera } = useTexts(texts)
  const list = useResource(apiURL('/v1/calibrations', { query: nameOf(station) }), 15_000)
  const [calibrating, setCalibrating] = useState(false)
  const [removing, setRemoving] = useState<Calibration>()
  const [lastChange, setLastChange] = useState<Calibration>()
  const rows = list.value?.calibrations ?? []
  const canChange = isEngineer && inSetup(station)
  if (rows.length === 0 && !canChange && !calibrating) return null

  const changed = (to: Calibration) => {
    setLastChange(to)
    list.reload()
  }
  const isActive = (c: Calibration) => !c.removed && c === rows.find((it) => isSame(it, c))
  const remove = (reason: string) =>
    call('POST /v1/calibrations/remove', {
      body: {
        ...nameOf(station),
        camera: removing!.camera,
        name: removing!.name,
        by: operator,
        reason,
      },
    }).then(changed)
  const calibrate = canChange && (
    <button className="button-secondary" onClick={() => setCalibrating(true)}>
      {text.calibrate}
    </button>
  )
  return (
    <Card title={text.title} actions={calibrate}>
      <ErrorText error={list.error} />
      <ChangeWarnings of={lastChange} />
      <Table
        label={text.title}
        rows={rows}
        keyOf={(c) => `${c.revision} ${c.camera}`}
        empty={text.none}
        columns={[
          { title: camera, cell: (c) => <b>{c.camera}</b> },
          { title: text.name, cell: (c) => c.name },
          {
            title: text.version,
            cell: (c) => (
              <>
                {c.revision} {isActive(c) && <Status tone="good">{text.active}</Status>}
              </>
            ),
          },
          {
            title: text.sensor,
            cell: (c) => (c.removed ? text.removed : c.sensor || `${c.width}x${c.height}`),
          },
          { title: text.scale, cell: (c) => !c.removed && `${c.pxPerMm.toPrecision(5)} px/mm` },
          { title: text.error, cell: (c) => !c.removed && `${c.errorPx.toFixed(2)} px` },
          { title: text.made, cell: (c) => `${formatDateTime(c.at!)}, ${c.by}` },
          {
            title: text.remove,
            kind: 'actions',
            cell: (c) =>
              canChange &&
              isActive(c) && (
                <button className="button-secondary" onClick={() => setRemoving(c)}>
                  {text.remove}
                </button>
              ),
          },
        ]}
      />
      {calibrating && (
        <CalibrateDialog
          station={station}
          existing={rows}
          onSaved={changed}
          onClose={() => setCalibrating(false)}
        />
      )}
      {removing && (
        <FormDialog
          title={text.removeOf(`${removing.camera} (${removing.name})`)}
          submit={text.remove}
          withReason
          onSubmit={remove}
          onClose={() => setRemoving(undefined)}
        >
          <p>{text.voids}</p>
        </FormDialog>
      )}
    </Card>
  )
}

async function downloadGrid(pitch: number): Promise<void> {
  const { pdf } = await call('GET /v1/calibrations/grid', { query: { pitch_mm: pitch } })
  const link = { href: `data:application/pdf;base64,${pdf}`, download: `dot-grid-${pitch}mm.pdf` }
  Object.assign(document.createElement('a'), link).click()
}

function CalibrateDialog(props: {
  station: Station
  existing: Calibration[]
  onSaved(saved: Calibration): void
  onClose(): void
}) {
  const { t, operator } = useApp()
  const { calibration: text, latestImage } = useTexts(texts)
  const { frame, chooser } = useChosenFrame(props.station)
  const [pitch, setPitch] = useState('5')
  const [name, setName] = useState('')
  // What was checked is saved, however many images have come since.
  const [checked, setChecked] = useState<{ result: string; fit: Calibration }>()
  const { busy, error, run } = useRequest()
  const fit = (result: string, dryRun: boolean) =>
    longCall('POST /v1/calibrations', {
      body: {
        result,
        name: name.trim(),
        pitchMm: Number(pitch),
        dryRun,
        showOutliers: true,
        by: operator,
      },
    })
  const check = async () => setChecked({ result: frame!.id, fit: await fit(frame!.id, true) })
  const save = async () => {
    props.onSaved(await fit(checked!.result, false))
    props.onClose()
  }
  const shown = checked?.result ?? frame?.id
  return (
    <Dialog
      title={text.calibrate}
      className="form-dialog calibrate"
      persistent
      onClose={props.onClose}
    >
      {!checked && (
        <>
          <ol>
            {text.steps.map((step) => (
              <li key={step}>{step}</li>
            ))}
          </ol>
          <div className="fields">
            <Field label={text.pitch}>
              <input
                type="number"
                step="any"
                disabled={busy}
                value={pitch}
                onChange={(e) => setPitch(e.target.value)}
              />
            </Field>
            <button
              className="button-secondary"
              onClick={() => run(() => downloadGrid(Number(pitch)))}
            >
              <Download size={17} aria-hidden /> {text.download}
            </button>
          </div>
          {chooser}
          <Field label={text.name} hint={text.nameHint}>
            <input
              placeholder="default"
              maxLength={40}
              disabled={busy}
              value={name}
              onChange={(e) => setName(e.target.value)}
            />
          </Field>
        </>
      )}
      {shown && (
        <div className="gauging-image">
          <img src={previewURL(shown, previewWidth)} alt={latestImage} />
          {checked && <FitOverlay fit={checked.fit} />}
        </div>
      )}
      {checked && <FitSummary fit={checked.fit} />}
      {checked && !checked.fit.refusal && (
        <Consequence fit={checked.fit} existing={props.existing} />
      )}
      <ErrorText error={error} />
      <div className="button-row end">
        <button className="button-secondary" onClick={props.onClose}>
          {t.cancel}
        </button>
        {checked && (
          <button className="button-secondary" onClick={() => setChecked(undefined)}>
            {t.tryAgain}
          </button>
        )}
        <button
          className="button-primary"
          disabled={busy || !shown || Boolean(checked?.fit.refusal)}
          onClick={() => run(checked ? save : check)}
        >
          {checked ? text.save : text.check}
        </button>
      </div>
    </Dialog>
  )
}

/** Says whether saving adds a calibration or replaces one. */
function Consequence({ fit, existing }: { fit: Calibration; existing: Calibration[] }) {
  const text = useTexts(texts).calibration
  if (existing.some((it) => isSame(it, fit))) return <Note tone="warning">{text.voids}</Note>
  return <p>{text.adds(fit.name)}</p>
}
