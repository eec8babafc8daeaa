import { Plus } from 'lucide-react'
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import type {
  AlarmRule,
  GetAlarmRulesResponse,
  Identity,
  SetAlarmRulesRequest,
} from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Checkbox, Field, Loaded, Note, Status } from '../ui/layout.tsx'
import { Table, type Column } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { secondsOf } from './format.ts'
import { texts } from './i18n/index.ts'
import { concernsStations, keyOf, limitNames, limitsOf, rowsOf, withLimits } from './rules.ts'

/** A dialog keeps the revision that it was opened on, so that the node refuses to overwrite a newer one. */
interface Editing {
  base: GetAlarmRulesResponse
  action: 'edit' | 'add' | 'remove' | 'delay'
  rule?: AlarmRule
}

interface DialogProps extends Editing {
  save(change: SetAlarmRulesRequest): Promise<void>
  onClose(): void
}

function useRuleTexts() {
  const text = useTexts(texts).rules
  const kinds: Record<string, (typeof text.kinds)['no_frames'] | undefined> = text.kinds
  return { text, kinds, nameOf: (kind: string) => kinds[kind]?.name ?? kind }
}

export function AlarmRules({ identity }: { identity: Identity }) {
  const { operator } = useApp()
  const { text, kinds, nameOf } = useRuleTexts()
  const resource = useResource(apiURL('/v1/alarms/rules'))
  const [editing, setEditing] = useState<Editing>()
  const [replaced, setReplaced] = useState<number>()
  const base = resource.value
  // After a change the list is out of date for a moment, and the node would refuse the next one.
  const outdated = replaced !== undefined && base?.revision === replaced
  const canEdit = base !== undefined && canChangeRecipes(identity)
  const open = (action: Editing['action'], rule?: AlarmRule) =>
    base && setEditing({ base, action, rule })

  const placeOf = ({ line, station }: AlarmRule) =>
    station ? `${line}/${station}` : line || text.wholePlant
  const columns: Column<AlarmRule>[] = [
    { title: text.alarm, cell: (r) => (r.line ? nameOf(r.kind) : <b>{nameOf(r.kind)}</b>) },
    { title: text.appliesTo, cell: placeOf },
    {
      title: text.state,
      cell: ({ disabled }) => (
        <Status tone={disabled ? 'neutral' : 'good'}>{disabled ? text.off : text.on}</Status>
      ),
    },
    {
      title: text.when,
      cell: (r) => (
        <span className={r.disabled ? 'muted' : undefined}>
          {kinds[r.kind]?.when(limitsOf(r, base?.defaults ?? []))}
        </span>
      ),
    },
  ]
  const button = (action: 'edit' | 'remove', rule: AlarmRule) => (
    <button
      className="button-secondary"
      disabled={outdated}
      aria-label={`${text[action]}: ${nameOf(rule.kind)}, ${placeOf(rule)}`}
      onClick={() => open(action, rule)}
    >
      {text[action]}
    </button>
  )
  if (canEdit) {
    columns.push({
      title: text.edit,
      kind: 'actions',
      cell: (rule) => (
        <>
          {rule.line && button('remove', rule)}
          {button('edit', rule)}
        </>
      ),
    })
  }

  const Dialog = editing && dialogs[editing.action]
  const save = async (change: SetAlarmRulesRequest) => {
    const { rules, clearAfter, revision } = editing!.base
    const request = {
      rules,
      clearAfter: clearAfter ?? undefined,
      base: revision,
      by: operator,
      ...change,
    }
    const saved = await call('POST /v1/alarms/rules', { body: request }).finally(resource.reload)
    if (saved.revision !== revision) setReplaced(revision)
  }
  return (
    <Card
      title={text.title}
      actions={
        canEdit && (
          <button className="button-secondary" disabled={outdated} onClick={() => open('add')}>
            <Plus size={16} />
            {text.add}
          </button>
        )
      }
    >
      <Loaded from={resource}>
        {(now) => (
          <>
            <Table label={text.title} rows={rowsOf(now)} keyOf={keyOf} empty="" columns={columns} />
            <div className="button-row">
              <p className="muted grow">{text.delay(secondsOf(now.clearAfter))}</p>
              {canEdit && (
                <button
                  className="button-secondary"
                  disabled={outdated}
                  onClick={() => open('delay')}
                >
                  {text.changeDelay}
                </button>
              )}
            </div>
          </>
        )}
      </Loaded>
      {Dialog && <Dialog {...editing} save={save} onClose={() => setEditing(undefined)} />}
    </Card>
  )
}

const without = (rules: AlarmRule[], rule: AlarmRule) =>
  rules.filter((other) => keyOf(other) !== keyOf(rule))

/** A number that may be empty while it is typed. */
function NumberField(props: {
  label: string
  value: number
  min: number
  whole?: boolean
  onChange(value: number): void
}) {
  return (
    <Field label={props.label}>
      <input
        type="number"
        required
        min={props.min}
        step={props.whole ? 1 : 'any'}
        defaultValue={props.value}
        onChange={(event) => props.onChange(event.target.valueAsNumber)}
      />
    </Field>
  )
}

function RuleDialog({ base, action, rule: opened, save, onClose }: DialogProps) {
  const { text, kinds, nameOf } = useRuleTexts()
  const adds = action === 'add'
  const choices = rowsOf(base).filter(({ kind, line }) => !line && concernsStations(kind))
  const [rule, setRule] = useState(opened ?? { ...choices[0], disabled: false })
  const limits = limitsOf(rule, base.defaults)
  const replaced = adds && rule.line && base.rules.find((it) => keyOf(it) === keyOf(rule))
  const chooseKind = (kind: string) => {
    const { line, station, disabled } = rule
    setRule({ ...choices.find((choice) => choice.kind === kind)!, line, station, disabled })
  }
  return (
    <FormDialog
      title={adds ? text.add : nameOf(rule.kind)}
      submit={replaced ? text.replace : text.save}
      withReason
      onSubmit={(reason) => save({ reason, rules: [...without(base.rules, rule), rule] })}
      onClose={onClose}
    >
      {adds && (
        <>
          <p className="muted">{text.addHint}</p>
          <Field label={text.alarm}>
            <select value={rule.kind} onChange={(event) => chooseKind(event.target.value)}>
              {choices.map(({ kind }) => (
                <option key={kind} value={kind}>
                  {nameOf(kind)}
                </option>
              ))}
            </select>
          </Field>
          <div className="fields">
            {(['line', 'station'] as const).map((name) => (
              <Field key={name} label={text[name]}>
                <input
                  required={name === 'line'}
                  pattern=".*\S.*"
                  onChange={(event) => setRule({ ...rule, [name]: event.target.value.trim() })}
                />
              </Field>
            ))}
          </div>
          {replaced && (
            <Note tone="warning">
              <p>{text.exists}</p>
              <b>
                {replaced.disabled
                  ? text.off
                  : kinds[rule.kind]?.when(limitsOf(replaced, base.defaults))}
              </b>
            </Note>
          )}
        </>
      )}
      <Checkbox
        label={text.raise}
        checked={!rule.disabled}
        onChange={(isOn) => setRule({ ...rule, disabled: !isOn })}
      />
      {!rule.disabled && (
        <>
          <div className="fields" key={rule.kind}>
            {limitNames
              .filter((name) => limits[name])
              .map((name) => (
                <NumberField
                  key={name}
                  label={text.limits[name]}
                  value={limits[name]}
                  whole={name === 'count' || name === 'of'}
                  min={name === 'count' || name === 'of' ? 1 : 0.001}
                  onChange={(value) => setRule(withLimits(rule, { ...limits, [name]: value }))}
                />
              ))}
          </div>
          <p className="muted">{kinds[rule.kind]?.when(limits)}</p>
        </>
      )}
    </FormDialog>
  )
}

function RemoveDialog({ base, rule, save, onClose }: DialogProps) {
  const { text, nameOf } = useRuleTexts()
  if (!rule) return null
  return (
    <FormDialog
      title={nameOf(rule.kind)}
      submit={text.remove}
      withReason
      onSubmit={(reason) => save({ reason, rules: without(base.rules, rule) })}
      onClose={onClose}
    >
      <p>{text.removeHint([rule.line, rule.station].filter(Boolean).join('/'))}</p>
    </FormDialog>
  )
}

function DelayDialog({ base, save, onClose }: DialogProps) {
  const { text } = useRuleTexts()
  const [seconds, setSeconds] = useState(secondsOf(base.clearAfter))
  return (
    <FormDialog
      title={text.changeDelay}
      submit={text.save}
      withReason
      onSubmit={(reason) => save({ reason, clearAfter: `${seconds}s` })}
      onClose={onClose}
    >
      <p className="muted">{text.delayHint}</p>
      <NumberField label={text.limits.seconds} value={seconds} min={0} onChange={setSeconds} />
    </FormDialog>
  )
}

const dialogs = { edit: RuleDialog, add: RuleDialog, remove: RemoveDialog, delay: DelayDialog }
