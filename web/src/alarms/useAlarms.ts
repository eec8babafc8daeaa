import { useEffect, useState } from 'react'
import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { hasReviewerRole } from '../auth/api.ts'
import { useClassLabel } from '../line/useClassLabel.ts'
import { untilVisible, usePolled, useRequest } from '../ui/hooks.ts'
import type { Alarm, Identity } from '../wire.gen.ts'
import { isAboutDefect } from './notices.ts'

const pollInterval = 2000 // milliseconds
const recipesInterval = 60_000
/** The most that the node takes in one call. */
const maxAcknowledged = 200
const changedEvent = 'assay:alarms'

/** Has every list of alarms on the page read them again. */
export const reloadAlarms = () => void dispatchEvent(new Event(changedEvent))

/** The active alarms. They are polled, because the event stream needs the database and this route does not. */
export function useAlarms(): Alarm[] | undefined {
  const [changes, setChanges] = useState(0)
  useEffect(() => {
    const count = () => setChanges((n) => n + 1)
    addEventListener(changedEvent, count)
    return () => removeEventListener(changedEvent, count)
  }, [])
  const load = () => untilVisible().then(() => call('GET /v1/alarms'))
  return usePolled(load, pollInterval, changes).value?.alarms
}

/** Labels defect classes. It reads the recipes only if one of the alarms needs them. */
export function useAlarmClassLabel(alarms: Alarm[] = []) {
  const needed = alarms.some(isAboutDefect)
  const load = async () => (needed ? (await call('GET /v1/recipes')).recipes : [])
  return useClassLabel(usePolled(load, recipesInterval, needed).value ?? [])
}

export function useAcknowledge(identity: Identity) {
  const { operator } = useApp()
  const { busy, error, run } = useRequest()
  return {
    busy,
    error,
    /** An alarm of the whole plant needs a person for all lines, and one that is not recorded has to wait. */
    allows: (alarm?: Alarm): alarm is Alarm =>
      alarm !== undefined &&
      hasReviewerRole(identity) &&
      !alarm.acknowledgedBy &&
      alarm.event !== '0' &&
      (alarm.station !== '' || !identity.lines?.length),
    send: (alarms: Alarm[]) =>
      run(async () => {
        for (let first = 0; first < alarms.length; first += maxAcknowledged) {
          const ids = alarms.slice(first, first + maxAcknowledged).map(({ id }) => id)
          const body = { ids, by: operator }
          await call('POST /v1/alarms/acknowledge', { body }).finally(reloadAlarms)
        }
      }),
  }
}
