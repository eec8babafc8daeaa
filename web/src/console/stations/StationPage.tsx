import { Archive, Monitor, Play, Wrench } from 'lucide-react'
import { useState, type ReactNode } from 'react'
import { hasBacklog } from '../../alarms/notices.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { path } from '../../app/route.ts'
import { formatDateTime, formatProblem } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { WarningList, Warnings } from '../../problems/Warnings.tsx'
import { RunScreen } from '../../run/RunScreen.tsx'
import { EngineerDetails } from '../../ui/EngineerDetails.tsx'
import type { Station, StationCapacity } from '../../wire.gen.ts'
import { CameraPanel, useCameras } from '../cameras/index.ts'
import { Calibrations } from '../gauging/Calibrations.tsx'
import { KnownPart } from '../gauging/KnownPart.tsx'
import { Studies } from '../gauging/Studies.tsx'
import { Card, Loaded, Note, Page, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { Unproven } from '../ui/Unproven.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, nameOf, recipesOf, stationQuery, titleOf, type StationName } from './api.ts'
import { Capacity, CapacityWarning } from './Capacity.tsx'
import { Checks } from './Checks.tsx'
import { RetireStation, SwitchMode } from './dialogs.tsx'
import { Handshake } from './Handshake.tsx'
import { texts } from './i18n/index.ts'
import { IoModule } from './IoModule.tsx'
import { Job } from './Job.tsx'
import { PlcPorts } from './PlcPorts.tsx'
import { RetiredStation } from './Retired.tsx'
import { SetupFrames } from './SetupFrames.tsx'
import { StationState } from './StationState.tsx'

/** The warnings that another part of this page shows, together with their remedy. */
const shownByCards = [
  'STATION_NEAR_LIMIT',
  'STATION_LATE',
  'STATION_HAS_SUSPECTS',
  'STATION_CHALLENGE_FAILED',
  'STATION_CHALLENGE_OVERDUE',
  'CAMERA_AUTO_BRIGHTNESS',
]
const shownToEngineers = [...shownByCards, 'WATCHDOG_NOT_TESTED', 'PLC_PORT_CLOSED', 'ENIP_FAULT']

const shownElsewhere = (station: Station, isEngineer: boolean) => [
  ...(isEngineer ? shownToEngineers : shownByCards),
  // While the module is away, the note above the page says so. The warning reports a fault that has ended.
  ...(station.problem?.code === 'IO_MODULE' && !inSetup(station) ? ['IO_MODULE_FAULT'] : []),
]

interface Props {
  name: StationName
  capacity?: StationCapacity
  side: ReactNode
  canTeach: boolean
  isAdmin: boolean
  onChanged(): void
}

/** One station: its mode, recipe and lot, cameras, setup frames and PLC. */
export function StationPage({ name, capacity, side, canTeach, isAdmin, onChanged }: Props) {
  const { t, isEngineer } = useApp()
  const text = useTexts(texts)
  const details = useResource(apiURL('/v1/stations', { query: stationQuery(name) }), 1500)
  // A dialog keeps the station as it was opened, so that another person's switch does not reverse its button.
  const [switching, setSwitching] = useState<Station>()
  const [retiring, setRetiring] = useState<Station>()
  const station = details.value?.stations[0]
  const changed = () => {
    details.reload()
    onChanged()
  }

  const changes = station && isEngineer && (
    <>
      {(inSetup(station) || (station.cameras.length === 0 && !station.armed)) && (
        <button className="tool-button" onClick={() => setRetiring(station)}>
          <Archive size={16} aria-hidden /> {text.retire.action}
        </button>
      )}
      {inSetup(station) ? (
        <button className="button-primary" onClick={() => setSwitching(station)}>
          <Play size={16} aria-hidden /> {text.live.action}
        </button>
      ) : (
        <button className="button-secondary" onClick={() => setSwitching(station)}>
          <Wrench size={16} aria-hidden /> {text.setup.action}
        </button>
      )}
    </>
  )
  const actions = (
    <>
      <a className="button-secondary" href={path`#run/${name.line}/${name.station}`}>
        <Monitor size={16} aria-hidden />
        {t.run.title}
      </a>
      {changes}
    </>
  )
  const summary = station && <Summary station={station} />
  if (station?.retired) {
    return (
      <Page className="station-page" title={titleOf(name)} {...{ summary, side }}>
        <RetiredStation station={station} onChanged={changed} />
      </Page>
    )
  }
  return (
    <Page className="station-page" title={titleOf(name)} {...{ summary, actions, side }}>
      <Loaded from={details}>
        {({ stations: [station] }) => (
          <>
            <Notes station={station} />
            {capacity && <CapacityWarning capacity={capacity} />}
            <KnownPart station={station} />
            <Warnings {...nameOf(station)} except={shownElsewhere(station, isEngineer)} />
            <Unproven recipes={recipesOf(station)} />
            {!inSetup(station) && <RunScreen {...nameOf(station)} />}
            <Checks station={station} onChanged={changed} />
            <Job station={station} onChanged={changed} />
            <Card title={text.cameras.title}>
              <OtherCameras station={station} />
              <CameraPanel {...nameOf(station)} />
            </Card>
            {inSetup(station) && <SetupFrames {...{ station, canTeach }} />}
            <div className="columns">
              {isEngineer && (
                <div className="side">
                  <PlcPorts {...{ station, isAdmin }} onChanged={changed} />
                </div>
              )}
              <div className="main">
                <Handshake station={station} />
              </div>
            </div>
            {isEngineer && <IoModule {...{ station, isAdmin }} onChanged={changed} />}
            {capacity && <Capacity capacity={capacity} />}
            <Calibrations station={station} />
            <Studies station={station} />
          </>
        )}
      </Loaded>
      {switching && (
        <SwitchMode
          station={switching}
          onChanged={changed}
          onClose={() => setSwitching(undefined)}
        />
      )}
      {retiring && (
        <RetireStation
          station={retiring}
          onChanged={onChanged}
          onClose={() => setRetiring(undefined)}
        />
      )}
    </Page>
  )
}

function Summary({ station }: { station: Station }) {
  const text = useTexts(texts)
  const change = station.modeChange
  const since = inSetup(station) || station.retired ? text.setup.since : text.live.since
  return (
    <>
      <StationState station={station} />{' '}
      {change?.time && since(formatDateTime(change.time), change.by, change.reason)}
    </>
  )
}

function Notes({ station }: { station: Station }) {
  const { t } = useApp()
  const text = useTexts(texts)
  // The bar above each view explains setup mode. In it, a camera or recipe that is missing is no fault.
  if (inSetup(station)) {
    return station.codedWarning && <WarningList isBad warnings={[station.codedWarning]} />
  }
  if (station.cameras.length === 0) return <Note tone="warning">{text.noCamera}</Note>
  if (hasBacklog(station)) return <Note tone="neutral">{formatProblem(station.problem, t)}</Note>
  return (
    station.reason && (
      <Note tone="bad">
        <b>{text.causes[station.cause]}</b> {formatProblem(station.problem, t)}
        <EngineerDetails messages={[station.reason]} />
      </Note>
    )
  )
}

/** The cameras of other programs than the camera agent. */
function OtherCameras({ station }: { station: Station }) {
  const text = useTexts(texts).cameras
  const { cameras, loaded } = useCameras(station.line, station.station)
  const others = station.cameras.filter(({ name }) => !cameras.some((c) => c.name === name))
  if (!loaded || others.length === 0) return null
  return (
    <>
      <p className="muted">{text.others}</p>
      <Table
        label={text.othersLabel}
        rows={others.map((camera, key) => ({ ...camera, key }))}
        keyOf={({ key }) => key}
        empty=""
        columns={[
          { title: text.name, cell: ({ name }) => <b>{name}</b> },
          {
            title: text.state,
            cell: ({ fault }) => (
              <>
                <Status tone={fault ? 'bad' : 'good'}>{fault ? text.fault : text.connected}</Status>{' '}
                <NodeText>{fault}</NodeText>
              </>
            ),
          },
          { title: text.view, cell: ({ views }) => views.join(', ') || '–' },
          { title: text.computer, cell: ({ host }) => host || '–' },
        ]}
      />
    </>
  )
}
