import { apiClient } from '../api/client.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { EngineerDetails } from '../ui/EngineerDetails.tsx'
import { usePolled } from '../ui/hooks.ts'
import type { Device, Member } from '../wire.gen.ts'
import { useApp } from './context.ts'

const pollInterval = 1000 // milliseconds

/** The load of each node. After a failed request the last figures stay, and the banner reports the failure. */
export function NodesDialog({ onClose }: { onClose(): void }) {
  const { t } = useApp()
  const { value: cluster } = usePolled(apiClient.listMembers, pollInterval, 'members')
  const columns = [t.node, t.version, t.devices, t.nodeWaiting, t.nodeJudging, t.nodeWait]
  return (
    <Dialog title={t.nodes} onClose={onClose}>
      {cluster && (
        <>
          <table>
            <thead>
              <tr>
                {columns.map((column) => (
                  <th key={column}>{column}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {cluster.members.map((member) => (
                <MemberRow key={member.name} member={member} />
              ))}
            </tbody>
          </table>
          <EngineerDetails messages={[...cluster.warnings, ...deviceMessages(cluster.members)]} />
        </>
      )}
      <button className="button-primary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}

/** Why devices are out of service. Only the node that serves the page has these texts. */
function deviceMessages(members: Member[]): string[] {
  return members.flatMap(({ name, devices }) =>
    devices.filter(({ message }) => message).map(({ id, message }) => `${name}, ${id}: ${message}`),
  )
}

function DeviceLine({ device: { id, name, state } }: { device: Device }) {
  const { t } = useApp()
  return (
    <div title={name}>
      {id}
      {state !== 'DEVICE_STATE_READY' && <b> ({t.deviceDown})</b>}
    </div>
  )
}

function MemberRow({ member: { name, draining, version, devices, load } }: { member: Member }) {
  const { t } = useApp()
  const wait = load ? `${Math.round(1000 * parseFloat(load.wait ?? '0'))} ms` : '–'
  return (
    <tr>
      <td>
        {name}
        {draining && ` (${t.draining})`}
      </td>
      <td>{version}</td>
      <td>
        {devices.map((device) => (
          <DeviceLine key={device.id} device={device} />
        ))}
      </td>
      <td>{load?.waiting ?? '–'}</td>
      <td>{load?.inFlight ?? '–'}</td>
      <td>{wait}</td>
    </tr>
  )
}
