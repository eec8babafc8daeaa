// Stations that are no longer used. Their results and findings stay.
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Station } from '../../wire.gen.ts'
import { Card, ErrorText, Note } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo, nameOf, titleOf } from './api.ts'
import { Checks } from './Checks.tsx'
import { texts } from './i18n/index.ts'

/** Who retired a station, when and why. */
function describeRetirement({ modeChange: change }: Station) {
  return [change?.time && formatDateTime(change.time), change?.by, change?.reason]
    .filter(Boolean)
    .join(' · ')
}

/** It shows nothing if no station is retired. */
export function RetiredStations() {
  const text = useTexts(texts)
  const list = useResource(apiURL('/v1/stations', { query: { retired: true } }), 10_000)
  if (!list.value?.stations.length) return null
  return (
    <Card title={text.retire.list}>
      <Table
        label={text.retire.list}
        rows={list.value.stations}
        keyOf={linkTo}
        empty=""
        columns={[
          {
            title: text.station,
            cell: (station) => (
              <a className="station-link" href={linkTo(station)}>
                {titleOf(station)}
              </a>
            ),
          },
          { title: text.retire.when, cell: describeRetirement },
        ]}
      />
    </Card>
  )
}

/** What a person can still do at a retired station. */
export function RetiredStation({ station, onChanged }: { station: Station; onChanged(): void }) {
  const { isEngineer, operator: by } = useApp()
  const text = useTexts(texts).retire
  const { busy, error, run } = useRequest()
  const bringBack = () =>
    call('POST /v1/stations', { body: { ...nameOf(station), by } }).then(onChanged)
  return (
    <>
      <Note tone="neutral">{text.findings}</Note>
      <div className="button-row">
        <a className="button-secondary" href={href('results', nameOf(station))}>
          {text.results}
        </a>
        {isEngineer && (
          <button className="button-secondary" disabled={busy} onClick={() => run(bringBack)}>
            {text.undo}
          </button>
        )}
      </div>
      <ErrorText error={error} />
      <Checks {...{ station, onChanged }} />
    </>
  )
}
