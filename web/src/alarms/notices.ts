// What the alarm bar shows, and in which order.
import { href, path } from '../app/route.ts'
import { formatProblem, type Texts } from '../i18n/index.ts'
import { inPageWords } from '../problems/pageWords.ts'
import type { Alarm, Problem, StoppedStation } from '../wire.gen.ts'

/** The most urgent first. */
export const levels = ['new', 'stopped', 'acknowledged', 'setup'] as const
export type Level = (typeof levels)[number]

export interface Notice {
  key: string
  level: Level
  /** LINE/STATION, or empty for the whole plant. */
  place: string
  title: string
  hint: string
  /** The node's own words, in English. */
  detail: string
  alarm?: Alarm
  /** To the place in the console at which to act. */
  link?: { href: string; label: string }
}

type KindTexts = Record<string, { title(...subject: string[]): string; hint: string } | undefined>

export const placeOf = ({ line, station }: { line: string; station: string }) =>
  station && `${line}/${station}`

export const isAboutDefect = ({ kind }: Alarm) =>
  kind === 'consecutive_defects' || kind === 'repeated_location'

/** These subjects are LOT/EXPIRY/PARTS and RECIPE/TIME/DEFECTS. The first name may contain slashes. */
const threePartKinds = ['expiry_corrected', 'rollback_passes_defects']

function splitSubject(subject: string) {
  const words = subject.split('/')
  return [words.slice(0, -2).join('/'), ...words.slice(-2)]
}

/** A kind that only a newer node knows shows that node's message. */
export function alarmNotice(alarm: Alarm, t: Texts, classLabel: (name: string) => string): Notice {
  const text = (t.alarms.kinds as KindTexts)[alarm.kind]
  const subject = isAboutDefect(alarm) ? classLabel(alarm.subject) : alarm.subject || alarm.node
  const words = threePartKinds.includes(alarm.kind) ? splitSubject(subject) : [subject]
  const [recipe, since] = words
  const containment = {
    href: href(path`products/${recipe}/containment`, { since }),
    label: t.alarms.findAffected,
  }
  return {
    key: alarm.id,
    level: alarm.acknowledgedBy ? 'acknowledged' : 'new',
    place: placeOf(alarm),
    title: text?.title(...words) ?? alarm.kind,
    hint: text?.hint ?? inPageWords(alarm.message),
    detail: alarm.message,
    alarm,
    link: alarm.kind === 'rollback_passes_defects' ? containment : undefined,
  }
}

/** The station is sound, and its folder camera is working through waiting files. Nobody has to act. */
export const hasBacklog = ({ problem }: { problem?: Problem | null }) => problem?.code === 'BACKLOG'

function stationNotice(station: StoppedStation, t: Texts): Notice {
  const inSetup = station.cause === 'SETUP'
  return {
    key: placeOf(station),
    level: inSetup ? 'setup' : 'stopped',
    place: placeOf(station),
    title: inSetup ? t.alarms.inSetup : t.alarms.stopped,
    hint: formatProblem(station.problem, t),
    detail: inSetup ? '' : station.reason,
    link: {
      href: path`#stations/${station.line}/${station.station}`,
      label: t.alarms.openStation,
    },
  }
}

/** By urgency. Among alarms the newest comes first, and the node lists the oldest first. */
export function noticesOf(
  alarms: Alarm[],
  stations: StoppedStation[],
  t: Texts,
  classLabel: (name: string) => string,
): Notice[] {
  return [
    ...alarms.toReversed().map((alarm) => alarmNotice(alarm, t, classLabel)),
    ...stations
      .filter((station) => !hasBacklog(station))
      .map((station) => stationNotice(station, t)),
  ].sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level))
}
