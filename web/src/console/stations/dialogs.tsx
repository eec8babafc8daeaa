// The dialogs that create, switch and retire a station.
import { useId, useState } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Station } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Field, Note } from '../ui/layout.tsx'
import { Unproven } from '../ui/Unproven.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, linkTo, nameOf, recipeOf, recipesOf, titleOf } from './api.ts'
import { texts } from './i18n/index.ts'

export function NewStation(props: { stations: Station[]; onCreated(): void; onClose(): void }) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const listID = useId()
  const lines = [...new Set(props.stations.map(({ line }) => line))]
  const [line, setLine] = useState(lines.length === 1 ? lines[0] : '')
  const [station, setStation] = useState('')
  const create = async () => {
    const body = { line, station, by: operator }
    const created = await call('POST /v1/stations', { body })
    props.onCreated()
    location.hash = linkTo(created.station!)
  }
  return (
    <FormDialog
      title={text.create.title}
      submit={text.create.action}
      onSubmit={create}
      onClose={props.onClose}
    >
      <Field label={text.line} hint={text.create.lineHint}>
        <input required list={listID} value={line} onChange={(e) => setLine(e.target.value)} />
      </Field>
      <datalist id={listID}>
        {lines.map((name) => (
          <option key={name}>{name}</option>
        ))}
      </datalist>
      <Field label={text.station} hint={text.create.stationHint}>
        <input required value={station} onChange={(e) => setStation(e.target.value)} />
      </Field>
      <p>{text.create.startsInSetup}</p>
    </FormDialog>
  )
}

interface Props {
  station: Station
  onChanged(): void
  onClose(): void
}

export function SwitchMode({ station, onChanged, onClose }: Props) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const goesLive = inSetup(station)
  const { title, action, effect } = goesLive ? text.live : text.setup
  const change = async (reason: string) => {
    const mode = goesLive ? 'STATION_MODE_PRODUCTION' : 'STATION_MODE_SETUP'
    const body = {
      ...nameOf(station),
      mode,
      reason,
      by: operator,
      base: station.modeRevision,
    } as const
    await call('POST /v1/stations/mode', { body }).finally(onChanged)
  }
  const obstacle =
    (station.cameras.length === 0 && text.live.noCamera) ||
    (!recipeOf(station) && text.live.noRecipe) ||
    (station.stopped && text.checks.stopped) ||
    (station.reason && <NodeText>{station.reason}</NodeText>)
  return (
    <FormDialog
      title={title(titleOf(station))}
      submit={action}
      withReason
      onSubmit={change}
      onClose={onClose}
    >
      {goesLive ? <p>{effect}</p> : <Note tone="warning">{effect}</Note>}
      {goesLive && <Unproven recipes={recipesOf(station)} asks />}
      {goesLive && obstacle && (
        <Note tone="warning">
          <b>{text.live.notYet}</b> {obstacle}
        </Note>
      )}
    </FormDialog>
  )
}

export function RetireStation({ station, onChanged, onClose }: Props) {
  const { operator } = useApp()
  const { title, action, effect, inUse } = useTexts(texts).retire
  const retire = async (reason: string) => {
    const body = { ...nameOf(station), reason, by: operator, base: station.modeRevision }
    await call('POST /v1/stations/remove', { body }).finally(onChanged)
    location.hash = 'stations'
  }
  return (
    <FormDialog
      title={title(titleOf(station))}
      submit={action}
      withReason
      onSubmit={retire}
      onClose={onClose}
    >
      <p>{effect}</p>
      {(station.cameras.length > 0 || station.armed) && <Note tone="warning">{inUse}</Note>}
    </FormDialog>
  )
}
