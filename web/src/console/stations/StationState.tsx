import { hasBacklog } from '../../alarms/notices.ts'
import type { Station } from '../../wire.gen.ts'
import { Status } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup } from './api.ts'
import { texts } from './i18n/index.ts'

/** Whether good parts pass, in a word or two. */
export function StationState({ station }: { station: Station }) {
  const { states } = useTexts(texts)
  if (station.retired) return <Status tone="neutral">{states.retired}</Status>
  if (inSetup(station)) return <Status tone="warning">{states.setup}</Status>
  if (station.stopped) return <Status tone="bad">{states.stopped}</Status>
  if (station.cameras.length === 0) return <Status tone="neutral">{states.noCamera}</Status>
  if (hasBacklog(station)) return <Status tone="neutral">{states.backlog}</Status>
  if (station.problem?.code === 'NO_RECIPE') return <Status tone="bad">{states.noProduct}</Status>
  if (station.cause) return <Status tone="bad">{states.notReady}</Status>
  return <Status tone="good">{states.production}</Status>
}
