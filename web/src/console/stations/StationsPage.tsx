import { Plus } from 'lucide-react'
import { useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import type { Station, StationCapacity } from '../../wire.gen.ts'
import { StudyPage } from '../gauging/StudyPage.tsx'
import { Card, Loaded, Page, SideList } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo, recipeOf, titleOf } from './api.ts'
import { Pace, percent, useCapacity } from './Capacity.tsx'
import { NewStation } from './dialogs.tsx'
import { texts } from './i18n/index.ts'
import { RetiredStations } from './Retired.tsx'
import { StationPage } from './StationPage.tsx'
import { StationState } from './StationState.tsx'
import './style.css'

/** All stations at "#stations", and one at "#stations/LINE/STATION". The parameter study opens one of its studies. */
export default function StationsPage({ route, identity }: ViewProps) {
  const { isEngineer } = useApp()
  const text = useTexts(texts)
  const list = useResource(apiURL('/v1/stations'), 3000)
  const capacityOf = useCapacity()
  const [creating, setCreating] = useState(false)
  const stations = list.value?.stations ?? []

  const isShown = ({ line, station }: Station) => `${line}/${station}` === route.path
  const [line, ...rest] = route.path.split('/')
  const shown = stations.find(isShown) ?? { line, station: rest.join('/') }
  const { study } = route.params
  if (study) return <StudyPage key={study} id={study} station={shown} />
  if (shown.station) {
    const links = stations.map((station) => ({
      href: linkTo(station),
      title: titleOf(station),
      current: isShown(station),
      detail: <StationState station={station} />,
    }))
    const all = { href: '#stations', title: text.all, current: false }
    return (
      <StationPage
        key={route.path}
        name={shown}
        capacity={capacityOf(shown)}
        canTeach={canChangeRecipes(identity)}
        isAdmin={identity.role === 'admin'}
        side={<SideList label={text.title} links={[all, ...links]} />}
        onChanged={list.reload}
      />
    )
  }

  const create = isEngineer && (
    <button className="button-primary" onClick={() => setCreating(true)}>
      <Plus size={17} aria-hidden /> {text.create.title}
    </button>
  )
  return (
    <Page title={text.title} summary={text.summary} actions={create}>
      <Loaded from={list}>
        {() => (
          <Card title={text.all}>
            <Overview stations={stations.map((s) => ({ ...s, capacity: capacityOf(s) }))} />
          </Card>
        )}
      </Loaded>
      <RetiredStations />
      {creating && (
        <NewStation {...{ stations }} onCreated={list.reload} onClose={() => setCreating(false)} />
      )}
    </Page>
  )
}

type Row = Station & { capacity?: StationCapacity }

function Overview({ stations }: { stations: Row[] }) {
  const { isEngineer } = useApp()
  const text = useTexts(texts)
  const camerasOf = ({ cameras }: Station) => [...new Set(cameras.map(({ name }) => name))]
  return (
    <Table<Row>
      label={text.title}
      rows={stations}
      keyOf={linkTo}
      empty={isEngineer ? text.noneForEngineer : text.none}
      columns={[
        {
          title: text.station,
          cell: (station) => (
            <a className="station-link" href={linkTo(station)}>
              {titleOf(station)}
            </a>
          ),
        },
        { title: text.state, cell: (station) => <StationState station={station} /> },
        { title: text.job.recipe, cell: (station) => recipeOf(station) || '–' },
        { title: text.job.lot, cell: ({ job }) => job?.lot || '–' },
        { title: text.cameras.title, cell: (station) => camerasOf(station).join(', ') || '–' },
        {
          title: text.capacity.pace,
          cell: ({ capacity }) => (capacity ? <Pace capacity={capacity} /> : '–'),
        },
        {
          title: text.capacity.budgetUsed,
          cell: ({ capacity }) => (capacity ? percent(capacity.budgetUsed) : '–'),
        },
        { title: text.plc.column, cell: ({ armed }) => (armed ? text.plc.announces : '–') },
      ]}
    />
  )
}
