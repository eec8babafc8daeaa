// Where a station's PLC connects.
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { Warnings } from '../../problems/Warnings.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Checkbox, Field, Loaded, Note } from '../ui/layout.tsx'
import { NeedsAdmin } from '../ui/NeedsAdmin.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, nameOf, stationQuery } from './api.ts'
import { EtherNetIp, etherNetIp, maxUnit } from './EtherNetIp.tsx'
import { texts } from './i18n/index.ts'
import type { PlcPort, PlcPorts as Ports, Station } from '../../wire.gen.ts'

/** A port as it was when its dialog opened. The index of a new one is the length of the list. */
interface Change {
  seen: Ports
  index: number
  removes?: boolean
}

const defaultListen: Record<string, string> = { modbus: '0.0.0.0:502', text: '0.0.0.0:7080' }

export function PlcPorts(props: { station: Station; isAdmin: boolean; onChanged(): void }) {
  const { station, isAdmin } = props
  const { operator } = useApp()
  const text = useTexts(texts).ports
  const ports = useResource(apiURL('/v1/stations/plc', { query: stationQuery(station) }))
  const [change, setChange] = useState<Change>()
  const close = () => setChange(undefined)
  const save = async (reason: string, ...port: PlcPort[]) => {
    const { seen, index } = change!
    const body = {
      ...nameOf(station),
      ports: seen.ports.toSpliced(index, 1, ...port),
      base: seen.revision,
      by: operator,
      reason,
    }
    await call('POST /v1/stations/plc', { body })
    ports.reload()
    props.onChanged()
  }
  const describe = ({ protocol, listen, unit, node, allow }: PlcPort) => (
    <>
      <b>{`${text.protocols[protocol]} · ${listen}`}</b>
      <p className="muted">
        {protocol === 'modbus' && `${text.unit} ${unit} · `}
        {protocol === etherNetIp
          ? text.allowed(allow.join(', '))
          : text.served(node, allow.join(', '))}
      </p>
      {protocol === etherNetIp && <EtherNetIp station={station} address={listen} unit={unit} />}
    </>
  )
  return (
    <Card title={text.title}>
      <Loaded from={ports}>
        {(seen) => (
          <>
            {seen.ports.length + seen.fromFile.length > 0 && (
              <Warnings key={seen.revision} {...nameOf(station)} codes={['PLC_PORT_CLOSED']} />
            )}
            {seen.fromFile.map((port, i) => (
              <div key={i} className="station-port">
                {describe(port)}
                <p className="muted">{text.fromFile}</p>
              </div>
            ))}
            {seen.ports.map((port, index) => (
              <div key={index} className="station-port">
                {describe(port)}
                {isAdmin && (
                  <div className="button-row">
                    <button className="button-secondary" onClick={() => setChange({ seen, index })}>
                      {text.change}
                    </button>
                    <button
                      className="tool-button"
                      onClick={() => setChange({ seen, index, removes: true })}
                    >
                      {text.remove}
                    </button>
                  </div>
                )}
              </div>
            ))}
            <button
              className="button-secondary"
              disabled={!isAdmin || (seen.ports.length === 0 && !inSetup(station))}
              onClick={() => setChange({ seen, index: seen.ports.length })}
            >
              {text.add}
            </button>
            {!isAdmin && <NeedsAdmin />}
            {isAdmin && seen.ports.length === 0 && !inSetup(station) && (
              <p className="muted">{text.needsSetup}</p>
            )}
          </>
        )}
      </Loaded>
      {change?.removes && (
        <FormDialog
          title={text.remove}
          submit={text.remove}
          withReason
          onSubmit={(reason) => save(reason)}
          onClose={close}
        >
          <p>{text.removeEffect}</p>
        </FormDialog>
      )}
      {change && !change.removes && <PortDialog {...change} onSave={save} onClose={close} />}
    </Card>
  )
}

/** Choosing a type of string also sets the byte order that is usual for that type. */
function StringFormat({ port, onChange }: { port: PlcPort; onChange(to: Partial<PlcPort>): void }) {
  const text = useTexts(texts).ports
  const chosen = (port.logixHeader && 'logix') || (port.s7Header && 's7') || 'plain'
  const choose = (type: string) =>
    onChange({
      s7Header: type === 's7',
      logixHeader: type === 'logix',
      lowByteFirst: type === 'logix',
    })
  return (
    <>
      <Field label={text.stringType}>
        <select value={chosen} onChange={({ target }) => choose(target.value)}>
          {Object.entries(text.stringTypes).map(([type, title]) => (
            <option key={type} value={type}>
              {title}
            </option>
          ))}
        </select>
      </Field>
      <Checkbox
        label={text.lowByteFirst}
        checked={port.lowByteFirst}
        onChange={(isOn) => onChange({ lowByteFirst: isOn })}
      />
    </>
  )
}

function PortDialog(
  props: Change & { onSave(reason: string, port: PlcPort): Promise<void>; onClose(): void },
) {
  const text = useTexts(texts).ports
  const { nodes, ports } = props.seen
  const old = ports.at(props.index)
  const [port, setPort] = useState<PlcPort>(
    old ?? {
      node: nodes[0],
      protocol: 'modbus',
      listen: defaultListen.modbus,
      allow: [],
      unit: 1,
      lowByteFirst: false,
      s7Header: false,
      logixHeader: false,
    },
  )
  const [allow, setAllow] = useState(port.allow.join(', '))
  const set = (changed: Partial<PlcPort>) => setPort({ ...port, ...changed })
  const isAdapter = port.protocol === etherNetIp
  const submit = (reason: string) =>
    props.onSave(reason, { ...port, allow: allow.split(/[\s,;\uff0c]+/).filter(Boolean) })
  return (
    <FormDialog
      title={old ? text.change : text.add}
      submit={text.open}
      withReason
      onSubmit={submit}
      onClose={props.onClose}
    >
      <div className="fields">
        <Field label={text.protocol}>
          <select
            value={port.protocol}
            onChange={({ target: { value } }) =>
              set({
                protocol: value,
                listen: defaultListen[value] ?? '',
                unit: value === 'modbus' ? 1 : 0,
              })
            }
          >
            {Object.entries(text.protocols).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </Field>
        {!isAdapter && (
          <Field label={text.node}>
            <select value={port.node} onChange={(e) => set({ node: e.target.value })}>
              {[...new Set([...nodes, port.node])].map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </Field>
        )}
        <Field label={text.listen} hint={isAdapter ? text.adapterHint : text.listenHint}>
          <input
            required
            value={port.listen}
            onChange={(e) => set({ listen: e.target.value.trim() })}
          />
        </Field>
        {port.protocol !== 'text' && (
          <Field
            key={port.protocol}
            label={text.unit}
            hint={isAdapter ? text.adapterUnitHint : undefined}
          >
            <input
              required
              type="number"
              min={0}
              max={isAdapter ? maxUnit : 255}
              defaultValue={port.unit}
              onChange={(e) => set({ unit: Number(e.target.value) })}
            />
          </Field>
        )}
      </div>
      <Field label={text.allow} hint={text.allowHint}>
        <input required value={allow} onChange={(e) => setAllow(e.target.value)} />
      </Field>
      {port.protocol === 'modbus' && <StringFormat port={port} onChange={set} />}
      {ports.length === 0 && <Note tone="warning">{text.effect}</Note>}
    </FormDialog>
  )
}
