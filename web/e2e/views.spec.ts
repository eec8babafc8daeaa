// Every view of the review page, in both languages and themes, shows the state and the next step,
// and passes the accessibility and layout checks. The tests mock the node's responses.
import type { Page } from '@playwright/test'
import type { Result } from '../src/wire.gen.ts'
import { Kind } from './support/api.ts'
import { allFaults } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import { disposition, mockHeatmaps, mockJson, mockNotReady, mockResults } from './support/mocks.ts'
import type { ReviewPage } from './support/review-page.ts'

test.describe.configure({ mode: 'parallel' })
test.use({ shareNode: true })

interface View {
  name: string
  /** Sets up the node's responses. It may change the open results, which are copies. */
  mock?(page: Page, results: Result[]): Promise<unknown>
  /** What the operator does on the open page. */
  act?(review: ReviewPage, results: Result[]): Promise<unknown>
  /** Texts that the view must show, each in English and Chinese. */
  texts: [en: string, zh: string][]
}

const pressing =
  (...keys: string[]) =>
  (review: ReviewPage) =>
    review.press(...keys)

function mockImages(state: string, format = 'IMAGE_FORMAT_PNG') {
  return (page: Page, results: Result[]) => {
    for (const { image } of results) Object.assign(image, { state, format })
    return mockResults(page, results)
  }
}

function mockEscapeByAnna(page: Page, results: Result[]): Promise<void> {
  const escape = disposition({ kind: Kind.escape, operator: 'Anna', comment: 'under the clamp' })
  for (const result of results) result.dispositions = [escape]
  return mockResults(page, results)
}

const views: View[] = [
  {
    name: 'a board',
    texts: [
      ['False call', '误报'],
      ['Real defect', '真缺陷'],
    ],
  },
  {
    name: 'the whole board with difference and light',
    act: pressing('Digit0', 'KeyX', 'KeyL'),
    texts: [['Brightness', '亮度']],
  },
  {
    name: 'the list of keys',
    act: pressing('?'),
    texts: [['Undo (repeat to undo more)', '撤销，可多次']],
  },
  {
    name: 'a note',
    act: pressing('KeyN'),
    texts: [['Enter saves it. Esc cancels.', '按回车保存，按 Esc 取消。']],
  },
  {
    name: 'the login dialog',
    async mock(page) {
      await mockJson(page, '**/v1/me', { code: 16, message: 'no valid credential' }, 401)
      await mockJson(page, '**/v1/first-admin', { needed: false })
    },
    texts: [['This node requires a login.', '此节点需要登录。']],
  },
  {
    name: 'the logout dialog',
    mock: (page) => mockJson(page, '**/v1/me', { name: 'anna', role: 'reviewer', lines: ['L3'] }),
    act: (review) => review.chooseInMenu('Log out'),
    texts: [['You are logged in for L3.', '您已登录，产线：L3。']],
  },
  {
    name: 'the password dialog',
    mock: (page) => mockJson(page, '**/v1/me', { name: 'anna', role: 'reviewer', lines: [] }),
    act: (review) => review.chooseInMenu('Change password'),
    texts: [['Choose 8 characters or more.', '请使用至少 8 个字符。']],
  },
  {
    name: 'a user of single sign-on',
    mock: (page) =>
      mockJson(page, '**/v1/me', { name: 'sso:anna', role: 'reviewer', lines: [], sso: true }),
    async act(review) {
      await review.chooseInMenu('Account')
      await expect(review.dialog.getByRole('heading')).toHaveText('anna')
      await expect(review.dialog.getByRole('button')).toHaveText(['Stay'])
    },
    texts: [['single sign-on has logged you in', '单点登录']],
  },
  {
    name: 'a user of single sign-on without a role',
    mock: (page) =>
      mockJson(
        page,
        '**/v1/me',
        { code: 7, message: 'none of the groups of sso:anna has a role here' },
        403,
      ),
    texts: [
      ['You have no access', '您没有访问权限'],
      ['groups of sso:anna', 'groups of sso:anna'],
    ],
  },
  {
    name: "the dialog for the operator's name",
    act: (review) => review.chooseInMenu('Change operator'),
    texts: [['Your name or badge is recorded', '您的姓名或工号会随每次判定一起记录。']],
  },
  {
    name: 'a key without effect',
    act: pressing('KeyH'),
    texts: [['No heatmap was made for this board.', '此板没有热图。']],
  },
  {
    name: 'a missed defect',
    act: (review) => review.drawMissedDefect(),
    texts: [
      ['What was missed?', '漏检的是什么？'],
      ['Something else', '其他'],
    ],
  },
  {
    name: 'the same place on the last boards',
    mock(page, results) {
      const { reference } = results[0].frame
      for (const { frame } of results) Object.assign(frame, { serial: 'again', reference })
      return mockResults(page, results)
    },
    texts: [
      ['Same place on previous parts', '之前工件的同一位置'],
      ['Other images of this serial', '此序列号的其他图像'],
    ],
  },
  {
    name: 'a light that has changed',
    async mock(page, results) {
      const lightingNote = 'lighting differs: 15 % darker'
      for (const { judgements } of results) {
        Object.assign(judgements[0], { detail: lightingNote, lightingNote })
      }
      await mockResults(page, results)
      const previous = Array.from({ length: 12 }, () => results[0])
      await mockJson(page, '**/v1/results?*page_size=160*', { results: previous })
    },
    texts: [['in 13 of the last 20 images', '最近 20 幅图像中有 13 幅']],
  },
  {
    name: 'a false call on a code mismatch',
    mock(page, results) {
      const defects = results.flatMap(({ judgements }) => judgements[0].defects)
      for (const defect of defects) defect.class = 'code_mismatch'
      return mockResults(page, results)
    },
    act: pressing('KeyF'),
    texts: [['The code is not the announced one', '读到的码与预告的不符']],
  },
  {
    name: 'masks, rotated boxes and a heatmap',
    mock(page, results) {
      for (const { image, judgements } of results) {
        const mask = { width: image.width, height: image.height, counts: '0?' }
        for (const defect of judgements[0].defects) {
          const { x1, y1, x2, y2 } = defect.box!
          const polygon = [
            { x: x1 + 4, y: y1 },
            { x: x2, y: y2 - 4 },
            { x: x2 - 4, y: y2 },
            { x: x1, y: y1 + 4 },
          ]
          Object.assign(defect, { mask, polygon })
        }
      }
      return mockHeatmaps(page, results)
    },
    async act(review) {
      await review.press('Digit0', 'KeyH', 'KeyL')
      await expect(review.page.getByTestId('mask').first()).toBeAttached()
      await expect(review.page.getByTestId('rotated-box').first()).toBeVisible()
      await expect(review.page.getByTestId('heatmap')).toBeVisible()
    },
    texts: [['Heatmap', '热图']],
  },
  {
    name: 'an empty queue',
    mock: (page) => mockResults(page, []),
    texts: [
      ['Nothing to review', '没有待判定的工件'],
      ['New ones appear here automatically.', '新到的工件会自动出现在这里。'],
    ],
  },
  {
    name: 'a board without defects',
    mock(page, results) {
      for (const result of results) Object.assign(result, { judgements: [], announced: [] })
      return mockResults(page, results)
    },
    act: pressing('KeyF'),
    texts: [
      ['No defect was found in this image.', '此图像中未发现缺陷。'],
      ['judge the whole part, or press S to hold it.', '请对此工件作整体判定，或按 S 扣留。'],
    ],
  },
  {
    name: 'an image that is being written',
    mock: mockImages('IMAGE_STATE_PENDING'),
    texts: [
      ['The image is still being written', '图像正在写入'],
      ['It appears here automatically.', '写完后会自动显示。'],
    ],
  },
  {
    name: 'an image that was deleted',
    mock: mockImages('IMAGE_STATE_SHED'),
    texts: [
      ['The image was deleted', '图像已按规则删除'],
      ['Look at the board itself, then judge it as a whole.', '请查看实物，然后对此板作整体判定。'],
    ],
  },
  {
    name: 'an image that is lost',
    mock: mockImages('IMAGE_STATE_LOST'),
    texts: [
      ['The image is lost', '图像丢失'],
      ['Look at the board itself, and notify the admin.', '请查看实物，并通知管理员。'],
    ],
  },
  {
    name: 'an image that the node must convert for browsers',
    mock: mockImages('IMAGE_STATE_KEPT', 'IMAGE_FORMAT_RAW'),
    async act(review, [first]) {
      const converted = review.imagePane.locator(`img[src="/v1/results/${first.id}/view"]`)
      await expect(converted).toBeVisible()
      await review.expectImageDrawn()
    },
    texts: [],
  },
  {
    name: 'an image that fails to load',
    mock: (page) => page.route('**/image', (route) => route.abort()),
    texts: [
      ['The image cannot be shown', '图像无法显示'],
      ['It is fetched again automatically.', '将自动重新获取。'],
    ],
  },
  {
    name: 'a node that is not ready',
    mock: (page) => mockNotReady(page, ['draining']),
    act: ({ page }) => page.getByRole('alert').getByText('Details for engineers').click(),
    texts: [
      ['The node does not judge at present.', '节点目前不在判定。'],
      ['Parts that are here can be decided.', '已在这里的工件仍可判定。'],
      ['draining', 'draining'],
    ],
  },
  {
    name: 'an unreachable node with an unsent decision',
    async act(review) {
      await review.waitUntilDecidable()
      await review.page.context().setOffline(true)
      await review.press('KeyF')
    },
    texts: [
      [
        'Your decisions are kept, and sent when it is back.',
        '您的判定已保留，节点恢复后会自动发送。',
      ],
      ['Saving 1…', '正在保存 1 条…'],
    ],
  },
  {
    name: 'a decision that the node refuses',
    mock: (page) => mockJson(page, '**/dispositions', { code: 3, message: 'no such defect' }, 400),
    act: pressing('KeyF'),
    texts: [
      ['1 decision could not be recorded:', '1 次判定未能记录：'],
      ['no such defect', 'no such defect'],
      ['Send again', '重新发送'],
    ],
  },
  {
    name: 'a conflict: overruling',
    mock: mockEscapeByAnna,
    act: pressing('Shift+KeyF'),
    texts: [
      ['Overrule another person?', '要推翻他人的判定吗？'],
      ['Keep theirs', '保留原判定'],
    ],
  },
  {
    name: 'a conflict: a stale decision',
    async mock(page, results) {
      await mockEscapeByAnna(page, results)
      await mockJson(page, '**/dispositions', { message: 'stale' }, 412)
    },
    act: pressing('KeyF'),
    texts: [
      ['This board has changed', '此板的状态已变化'],
      ['Your decision was made on an older state', '您的判定基于较早的状态，未被记录。'],
    ],
  },
  {
    name: 'a conflict: unsent decisions at a logout',
    mock: (page) => mockJson(page, '**/v1/me', { name: 'Wang', role: 'reviewer', lines: [] }),
    async act(review) {
      await review.press('KeyF')
      await expect(review.footer).toContainText('Saving 1…')
      await mockJson(review.page, '**/v1/me', { name: 'anna', role: 'reviewer', lines: [] })
      await review.page.reload()
      await review.press('KeyF')
      await review.chooseInMenu('Log out')
    },
    texts: [
      ['Decisions not recorded yet: 1.', '您有 1 次判定尚未记录。'],
      ['Decisions by Wang not recorded yet: 1.', 'Wang 有 1 次判定尚未记录'],
    ],
  },
  {
    name: 'the grid',
    async act(review) {
      await review.button('Grid').click()
      await review.button(/^Select shown/).click()
      await review.button('Good').click()
    },
    texts: [['This sets the verdict of each part', '此操作决定每件的结论']],
  },
  {
    name: 'new boards behind a proxy that blocks the event stream',
    mock: (page) => page.route('**/v1/results/watch?*', (route) => route.abort()),
    act({ page }, results) {
      const added = results.slice(0, 2).map((result) => ({ ...result, id: `${result.id}x` }))
      return mockResults(page, [...results, ...added])
    },
    texts: [['2 new', '新到 2 件']],
  },
]

for (const view of views) {
  test(view.name, async ({ node, page, review }) => {
    const results = await node.openResults()
    await review.blockDecisions()
    await view.mock?.(page, results)
    await review.open(node)
    await expect(review.serial.or(page.getByText('Nothing to review'))).toBeAttached()
    await view.act?.(review, results)

    for (const [index, language] of ['en', 'zh'].entries()) {
      if (language === 'zh') await review.toggleLanguageAndTheme()
      for (const text of view.texts) await expect(page.getByText(text[index]).first()).toBeVisible()
      await review.screenshot(`${view.name.replace(/\W+/g, '-')}-${language}`)
      expect.soft(await allFaults(page), language).toEqual([])
    }
  })
}
