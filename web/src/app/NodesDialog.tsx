import { apiClient } from '../api/client.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { EngineerDetails } from '../ui/EngineerDetails.tsx'
import { usePolled } from '../ui/hooks.ts'
import type { Member } from '../wire.gen.ts'
import { useApp } from './context.ts'

const pollInterval = 1000 // milliseconds

/** The load of each node. After a failed request the last figures stay, and the banner reports the failure. */
export function NodesDialog({ onClose }: { onClose(): void }) {
  const { t } = useApp()
  const { value: cluster } = usePolled(apiClient.listMembers, pollInterval, 'members')
  const columns = [t.node, t.version, t.nodeWaiting, t.nodeJudging, t.nodeWait]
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
          <EngineerDetails messages={[...cluster.warnings, ...cluster.differences]} />
        </>
      )}
      <button className="button-primary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}

function MemberRow({ member: { name, draining, version, load } }: { member: Member }) {
  const { t } = useApp()
  const wait = load ? `${Math.round(1000 * parseFloat(load.wait ?? '0'))} ms` : '–'
  return (
    <tr>
      <td>
        {name}
        {draining && ` (${t.draining})`}
      </td>
      <td>{version}</td>
      <td>{load?.waiting ?? '–'}</td>
      <td>{load?.inFlight ?? '–'}</td>
      <td>{wait}</td>
    </tr>
  )
}
