// Alarm rules as the page shows and edits them.
import type { AlarmRule, GetAlarmRulesResponse } from '../../wire.gen.ts'
import { secondsOf } from './format.ts'

export const limitNames = ['count', 'of', 'radiusPx', 'seconds', 'days', 'percent'] as const
/** 0: the kind has no such limit. */
export type Limits = Record<(typeof limitNames)[number], number>

export const keyOf = ({ kind, line, station }: AlarmRule) => JSON.stringify([kind, line, station])

export const concernsStations = (kind: string) =>
  kind !== 'disk_space' && kind !== 'consumer_failing'

/** The limits that apply: a rule's own, or else the defaults of its kind. */
export function limitsOf(rule: AlarmRule, defaults: AlarmRule[]): Limits {
  const standard = defaults.find(({ kind }) => kind === rule.kind) ?? rule
  return {
    count: rule.count || standard.count,
    of: rule.of || standard.of,
    radiusPx: rule.radiusPx || standard.radiusPx,
    seconds: secondsOf(rule.duration) || secondsOf(standard.duration),
    days: rule.days || standard.days,
    percent: (rule.percent ?? 0) || (standard.percent ?? 0),
  }
}

export const withLimits = (rule: AlarmRule, { seconds, ...limits }: Limits): AlarmRule => ({
  ...rule,
  ...limits,
  duration: seconds ? `${seconds}s` : null,
})

const rank = ({ kind, disabled }: AlarmRule) => (disabled ? 2 : Number(!concernsStations(kind)))

/** For each kind what applies to the whole plant, then its exceptions. The kinds that are on by default come first. */
export const rowsOf = ({ rules, defaults }: GetAlarmRulesResponse): AlarmRule[] =>
  defaults
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap((standard) => {
      const own = rules.filter(({ kind }) => kind === standard.kind)
      const exceptions = own.filter(({ line }) => line)
      return [
        own.find(({ line }) => !line) ?? standard,
        ...exceptions.sort((a, b) => keyOf(a).localeCompare(keyOf(b))),
      ]
    })
