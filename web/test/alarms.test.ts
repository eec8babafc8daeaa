import { expect, test } from 'vitest'
import { noticesOf } from '../src/alarms/notices.ts'
import { textsFor } from '../src/i18n/index.ts'
import type { Alarm } from '../src/wire.gen.ts'

const alarm = (id: string, fields: Partial<Alarm>) =>
  ({ id, line: 'L1', station: id, subject: '', node: '', message: 'why', ...fields }) as Alarm

test("the newest alarm that nobody has seen comes first, in the operator's language", () => {
  const alarms = [
    alarm('old', { kind: 'of_a_newer_node' }),
    alarm('new', { kind: 'consecutive_defects', subject: 'short' }),
    alarm('seen', { kind: 'disk_space', station: '', node: 'pc-2', acknowledgedBy: 'li' }),
  ]
  const stations = ['SETUP', 'CAMERA'].map((cause) => ({
    line: 'L2',
    station: cause,
    cause,
    reason: '',
    problem: null,
  }))
  const notices = noticesOf(alarms, stations, textsFor('zh'), () => '短路')
  expect(notices.map(({ key }) => key)).toEqual(['new', 'old', 'L2/CAMERA', 'seen', 'L2/SETUP'])
  expect(notices[0].title).toContain('短路')
  expect(notices[1].hint).toBe('why')
  expect(notices[3]).toMatchObject({ place: '', title: expect.stringContaining('pc-2') })
})

test('the alarm of a rollback links to a containment from its time on', () => {
  const subject = 'lid/2027-01-05T19:49:30Z/2'
  const alarms = [alarm('a', { kind: 'rollback_passes_defects', subject })]
  const [notice] = noticesOf(alarms, [], textsFor('en'), (name) => name)
  expect(notice.title).toBe('Since its rollback, lid passes confirmed defects: 2.')
  expect(notice.link?.href).toBe('#products/lid/containment?since=2027-01-05T19%3A49%3A30Z')
})
