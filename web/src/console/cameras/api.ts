import { fetchJSON, toQuery } from '../../api/http.ts'
import type { Agent, AgentCamera, ListAgentsResponse } from '../../wire.gen.ts'
import { path } from '../ui/http.ts'
import { useResource } from '../ui/useResource.ts'

export interface StationProps {
  line: string
  station: string
}

export interface Camera extends AgentCamera {
  agent: Agent
  /** The start of its routes. */
  url: string
  /** Its agent has stopped reporting, so the other fields are old. */
  silent: boolean
}

/** An agent reports once a second. */
const maxSilenceSeconds = 5
/** A change may start the camera twice. Milliseconds. */
const changeTimeout = 120_000

const silence = (agent: Agent) => parseFloat(agent.silent ?? '0')

export const agentURL = (agent: Agent) => path`/v1/agents/${agent.id}`

/** The cameras of a station, and the agents that have or could get one. */
export function useCameras(line: string, station: string) {
  const list = useResource<ListAgentsResponse>(`/v1/agents?${toQuery({ line, station })}`, 1000)
  const agents = list.value?.agents ?? []
  const all = agents.flatMap((agent) =>
    agent.cameras.map((camera): Camera => ({
      ...camera,
      agent,
      url: agentURL(agent) + path`/cameras/${camera.name}`,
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

export const postChange = (url: string, body: object) =>
  fetchJSON(url, { method: 'POST', body: JSON.stringify(body) }, changeTimeout)
