import { EngineerDetails } from '../ui/EngineerDetails.tsx'
import { useApp } from './context.ts'

/** The stations at which no part can pass now. If the node itself is not ready, its own banner says why. */
export function StoppedStations() {
  const { snapshot, t } = useApp()
  if (snapshot.unreachableSince || !snapshot.readiness?.ready) return null

  const causes: Record<string, string | undefined> = t.stoppedStation.causes
  return snapshot.readiness.stoppedStations?.map(({ line, station, cause, reason }) => (
    <div key={`${line}/${station}`}>
      <b>{t.stoppedStation.title(`${line}/${station}`)}</b> {causes[cause]}
      <EngineerDetails messages={[reason]} />
    </div>
  ))
}
