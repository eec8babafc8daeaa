// When a request fails, a person reads the page's own sentence.
import type { Route } from '@playwright/test'
import { expect, test } from './support/fixtures.ts'

test.use({ nodeSetup: {}, viewport: { width: 1366, height: 800 } })

const proxyPage = (status: number) => (route: Route) =>
  route.fulfill({ status, contentType: 'text/html', body: '<h1>nginx</h1>' })

const failures: [answer: (route: Route) => unknown, en: string, zh: string][] = [
  [
    (route) => route.abort(),
    'The node or its database does not answer. Try again later.',
    '节点或其数据库无响应。请稍后重试。',
  ],
  [proxyPage(400), 'The input is not valid. Correct it.', '输入无效。请更正。'],
  [
    proxyPage(200),
    'The node or its database does not answer. Try again later.',
    '节点或其数据库无响应。请稍后重试。',
  ],
  [proxyPage(504), 'The node took too long. Try again.', '节点响应超时。请重试。'],
]

for (const lang of ['en', 'zh'] as const) {
  test(`a failed request is explained in ${lang}`, async ({ node, page, review }) => {
    await review.open(node, { hash: 'stations', lang })
    await review.button(/^(New station|新建工位)$/).click()
    await review.dialog.locator('input').first().fill('a/b')
    await review.dialog.locator('input').last().fill('aoi')
    const create = () => review.dialog.locator('.button-primary').click()
    const alert = review.dialog.getByRole('alert')

    await create()
    await expect(alert).toHaveText(
      lang === 'en' ? /^the line's name has a slash/ : /^输入无效。请更正。（the line's/,
    )
    for (const [answer, en, zh] of failures) {
      await page.route('**/v1/stations', (route) =>
        route.request().method() === 'POST' ? answer(route) : route.continue(),
      )
      await create()
      await expect(alert).toHaveText({ en, zh }[lang])
    }

    await page.route('**/v1/stations', (route) =>
      route.request().method() === 'POST' ? undefined : route.continue(),
    )
    await review.dialog.locator('input').last().fill('other')
    await page.evaluate(() => {
      const timeout = AbortSignal.timeout.bind(AbortSignal)
      AbortSignal.timeout = () => timeout(500)
    })
    await create()
    await expect(review.dialog.locator('.button-primary')).toBeEnabled()
    await expect(alert).toHaveText(failures.at(-1)![lang === 'en' ? 1 : 2])
    await review.screenshot(`error-${lang}`)
  })
}
