// Teaching with real images and logins. It is slow, so it runs only by name: scripts/web.sh e2e teach.
import { existsSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Result } from '../src/wire.gen.ts'
import { auditConsole, axeViolations } from './support/audit.ts'
import { releaseDraft, teachWithDecisions } from './support/collection.ts'
import { dataDir, fineModelsDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab } from './support/journey.ts'
import {
  chooseGrade,
  clearQueue,
  dropImages,
  filesIn,
  markDefects,
  setSpotChecks,
  submit,
  teachingHash,
} from './support/teaching.ts'

test.skip(!existsSync(dataDir), 'set INSPECTION_DATA to the folder with teach/solar_mono')

test.use({
  nodeSetup: {
    settings: { 'access.require': 'always', ...(fineModelsDir && { 'models.dir': fineModelsDir }) },
  },
  operator: '',
  viewport: { width: 1440, height: 900 },
})

/** Every nth image, starting at an offset. Neighbouring images are cells of one solar module. */
function cells(kind: string, offset: number, nth: number): string[] {
  return filesIn(dataDir, 'teach/solar_mono', kind).filter((_, index) => index % nth === offset)
}

const serialOf = (file: string) => basename(file, '.png')

test("an engineer teaches from photos, and a reviewer's false calls are learned", async ({
  node,
  page,
  review: engineer,
  newReviewPage,
}) => {
  const listResults = async (query: string): Promise<Result[]> =>
    (await (await page.request.get(`${node.url}v1/results?${query}`)).json()).results

  /** Returns the files that the model calls. They go one by one: the order decides which are held out. */
  const calledAmong = async (files: string[]) => {
    const called: string[] = []
    for (const file of files) {
      await node.stream([file], { recipe: 'cell' })
      const [result] = await listResults(`serial=${serialOf(file)}`)
      const { verdict } = result.judgements[0]
      expect(verdict).toMatch(/PASS|REVIEW/)
      if (verdict !== 'VERDICT_PASS') called.push(file)
    }
    return called
  }

  await node.addUser('eve', '--role=engineer')
  await node.addUser('anna', '--role=reviewer')
  await engineer.open(node)
  await engineer.logIn('eve')
  await expect(engineer.userButton).toBeVisible()
  await page.goto(`${node.url}#${teachingHash('cell')}`)
  await chooseGrade(engineer, fineModelsDir ? 'fine' : 'standard')
  // Only cells of the first modules are taught, so later modules give false calls.
  await dropImages(engineer, cells('train/good', 0, 2).slice(0, 20))
  await submit(engineer, 'Teach')
  await submit(engineer, 'Create product')
  await openTab(page, 'Images')
  await setSpotChecks(node, 'cell', 'none')

  const defective = await calledAmong(cells('test/defect', 0, 25))
  const falseCalls = await calledAmong(cells('train/good', 1, 2).slice(20))
  expect(defective.length).toBeGreaterThan(1)
  expect(falseCalls.length).toBeGreaterThan(1)

  const reviewer = await newReviewPage('')
  await reviewer.open(node)
  await reviewer.logIn('anna')
  await expect(reviewer.userButton).toBeVisible()
  const teachUrl = `${node.url}v1/collections/cell/teach`
  expect((await reviewer.page.request.post(teachUrl, { data: {} })).status()).toBe(403)
  await clearQueue(reviewer, listResults, (serial) => defective.map(serialOf).includes(serial))
  await reviewer.page.close()

  const version = await teachWithDecisions(engineer)
  // These were neither learned nor compared on.
  const newFalseCalls = await calledAmong(cells('train/good', 0, 2).slice(20))
  await engineer.screenshot('photos')
  await releaseDraft(engineer, 'Fewer false calls')
  expect((await calledAmong(newFalseCalls)).length).toBeLessThan(newFalseCalls.length)
  expect(await calledAmong(defective)).toEqual(defective)

  const manifest = readFileSync(node.modelPath(`cell@${version}`, 'model.yaml'), 'utf8')
  expect(manifest).toMatch(/by: eve.*operators: \[anna\]/s)
  expect(manifest.includes('grade fine')).toBe(Boolean(fineModelsDir))
})

test('castings on a table get an outline, and no guess on the table is accepted unseen', async ({
  node,
  page,
  review,
}) => {
  const castings = (kind: string, count: number) =>
    filesIn(dataDir, 'labelled/casting/train', kind).slice(0, count)
  const result = review.section('What the model finds')
  await node.addUser('eve', '--role=engineer')
  await page.setViewportSize({ width: 1280, height: 800 })
  await review.open(node, { hash: teachingHash('impeller') })
  await review.logIn('eve')
  await chooseGrade(review, 'fast')
  await dropImages(review, castings('good', 20))
  await page.getByLabel('Images of bad parts').setInputFiles(castings('defect', 10))
  await expect(page.getByText('20 good, 10 bad')).toBeVisible()
  await submit(review, 'Teach')
  expect(await markDefects(review)).toBeGreaterThan(0)

  await expect(result).toContainText('The background differs')
  await auditConsole(review, 'teach-outline', { findFaults: axeViolations })
  await submit(review, 'Teach with this outline')
  await result.getByRole('button', { name: 'What the model sees' }).click()
  await review.screenshot('teach-as-seen')
  await review.button('Close').click()
  await submit(review, 'Create product')
  expect(await node.cli(['recipes', 'impeller'])).toContain('background-4, kind: exclude')
  expect(readFileSync(node.modelPath('impeller@2', 'model.yaml'), 'utf8')).toMatch(
    /ignore: \[\[.*turns: 4/s,
  )
})
