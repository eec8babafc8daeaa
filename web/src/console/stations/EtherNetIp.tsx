// The live state of an EtherNet/IP port, and the numbers to type into the PLC's module dialog.
import { NodeText } from '../../problems/NodeText.tsx'
import type { Station } from '../../wire.gen.ts'
import { Note, Status } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

export const etherNetIp = 'ethernet-ip'
export const maxUnit = 49

// These must match internal/line/enip/assembly. A browser test connects with the numbers shown.
const input = { instance: 100, size: 122 }
const output = { instance: 150, size: 54 }

const tones = {
  ADAPTER_STATE_UNSPECIFIED: 'bad',
  ADAPTER_STATE_FAILED: 'bad',
  ADAPTER_STATE_LISTENING: 'warning',
  ADAPTER_STATE_IDLE: 'warning',
  ADAPTER_STATE_RUNNING: 'good',
} as const

export function EtherNetIp(props: { station: Station; address: string; unit: number }) {
  const { station, address, unit } = props
  const text = useTexts(texts).adapter
  const link = station.handshake?.adapters.find((a) => a.address === address && a.unit === unit)
  const state = link?.state ?? 'ADAPTER_STATE_UNSPECIFIED'
  const rpi = Math.round(1000 * parseFloat(link?.interval ?? '0'))
  // The names of the fields are not translated, because they are quoted from the PLC's dialog.
  const fields = [
    ['Comm Format', 'Data - DINT'],
    ['IP Address', address],
    ['Input', text.assembly(input.instance + unit, input.size)],
    ['Output', text.assembly(output.instance + unit, output.size)],
    ['Configuration', text.assembly(1, 0)],
    ['RPI', '20 ms'],
    ['Use Unicast', text.checked],
  ]
  return (
    <div className="station-adapter">
      <div role="status">
        <Status tone={tones[state]}>{text.states[state]}</Status>
      </div>
      {!link && <p className="muted">{text.install}</p>}
      {link?.plc && <p className="muted">{text.connection(link.plc, rpi, link.timeouts)}</p>}
      {link?.problem && (
        <Note tone="bad">
          <NodeText>{link.problem}</NodeText>
        </Note>
      )}
      <table>
        <caption>{text.module}</caption>
        <tbody>
          {fields.map(([name, value]) => (
            <tr key={name}>
              <th scope="row" lang="en">
                {name}
              </th>
              <td>{value}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
