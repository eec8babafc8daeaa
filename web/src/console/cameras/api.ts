import { apiURL, nonEmpty } from '../../api/routes.ts'
import type { Agent, AgentCamera, Recipe } from '../../wire.gen.ts'
import { useResource } from '../ui/useResource.ts'

export interface StationProps {
  line: string
  station: string
}

export interface Camera extends AgentCamera {
  agent: Agent
  /** Names it in its routes. */
  path: { id: string; name: string }
  /** Its agent has stopped reporting, so the other fields are old. */
  silent: boolean
}

/** An agent reports once a second. */
const maxSilenceSeconds = 5
/** A change may start the camera twice. Milliseconds. */
export const changeTimeout = 120_000

/** Whether a product reads each part's serial from the image. */
export const readsSerial = ({ tools }: Recipe) => Object.values(tools).some((it) => it.setsSerial)

const silence = (agent: Agent) => parseFloat(agent.silent ?? '0')

/** The cameras of a station, and the agents that have or could get one. */
export function useCameras(line: string, station: string) {
  const list = useResource(apiURL('/v1/agents', { query: nonEmpty({ line, station }) }), 1000)
  const agents = list.value?.agents ?? []
  const all = agents.flatMap((agent) =>
    agent.cameras.map((camera): Camera => ({
      ...camera,
      agent,
      path: { id: agent.id, name: camera.name },
      silent: silence(agent) > maxSilenceSeconds,
    })),
  )
  // An agent that has changed nodes is listed twice until the first node misses it.
  const isReplaced = (camera: Camera) =>
    camera.silent && all.some((other) => other.name === camera.name && !other.silent)
  return {
    cameras: all.filter((camera) => !isReplaced(camera)),
    agents: agents.filter((agent) => silence(agent) <= maxSilenceSeconds),
    loaded: list.value !== undefined,
    setup: list.value?.setup ?? false,
    unreachable: list.value?.unreachable ?? [],
    error: list.error,
    reload: list.reload,
  }
}
