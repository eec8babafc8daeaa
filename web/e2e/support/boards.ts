// Rendered circuit boards for the built-in model.
import { copyFileSync, cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Result } from '../../src/wire.gen.ts'
import { calledDefects, Kind } from './api.ts'
import { modelsDir, type AssayNode, type NodeSetup } from './node.ts'

/** The recipe that `assay render` writes. */
export const recipe = 'rendered-detect'

export interface Board {
  serial: string
  file: string
  reference: string
  /** The class of each planted defect. */
  defects: string[]
}

interface CocoFile {
  images: { id: number; file_name: string; reference: string }[]
  annotations: { image_id: number; category_id: number }[]
  categories: { id: number; name: string }[]
}

/**
 * Hides the built-in model behind a copy that gives the same answers, as Go's modeltest.Dir does.
 * Without the int8 variant and large batches, each start of a node runs 8 samples instead of 26.
 */
function writeQuickModel(node: AssayNode): void {
  const folder = node.path(modelsDir, 'pcb-pair/1')
  cpSync(join(import.meta.dirname, '../../../models/pcb-pair/1'), folder, { recursive: true })
  const manifest = readFileSync(join(folder, 'model.yaml'), 'utf8')
    .replace(/^variants:\n( .*\n)+/m, '')
    .replace(/^batch_sizes:.*/m, 'batch_sizes: [1, 2]')
  writeFileSync(join(folder, 'model.yaml'), manifest)
}

/** Writes boards, their recipe and model into the node's folder. They are the same each time. */
export async function renderBoards(node: AssayNode, count: number, ...flags: string[]) {
  await node.cli(['render', '.', '--set=demo', `--boards=${count}`, ...flags])
  writeQuickModel(node)
}

/** Reads the ground truth of the rendered boards. */
export function readBoards(node: AssayNode): Board[] {
  const coco: CocoFile = JSON.parse(readFileSync(node.path('images/coco.json'), 'utf8'))
  const classNames = new Map(coco.categories.map(({ id, name }) => [id, name]))
  return coco.images.map((image) => ({
    serial: image.file_name.replace('.jpg', ''),
    file: node.path('images', image.file_name),
    reference: image.reference,
    defects: coco.annotations
      .filter((annotation) => annotation.image_id === image.id)
      .map((annotation) => classNames.get(annotation.category_id)!),
  }))
}

/** Has the node inspect boards. flags are those of `assay stream`. */
export async function inspectBoards(
  node: AssayNode,
  boards: Board[],
  flags: Record<string, string | number> = {},
): Promise<void> {
  const folder = mkdtempSync(node.path('frames-'))
  const rows = ['file,reference']
  for (const { serial, file, reference } of boards) {
    copyFileSync(file, join(folder, `${serial}.jpg`))
    rows.push(`${serial}.jpg,${reference}`)
  }
  writeFileSync(join(folder, 'frames.csv'), rows.join('\n'))
  await node.stream([folder], { recipe, line: 'demo', station: 'aoi', view: 'top', ...flags })
}

/** Decides a result by the ground truth: as many calls of a class are real as were planted. */
export async function decideByTruth(node: AssayNode, result: Result, board: Board): Promise<void> {
  const unmatched = [...board.defects]
  const perDefect = calledDefects(result).map((defect) => {
    const index = unmatched.indexOf(defect.class)
    if (index >= 0) unmatched.splice(index, 1)
    const kind = index >= 0 ? Kind.real : Kind.falseCall
    return { id: `${defect.id}`, kind, defectId: defect.id }
  })
  const dispositions = perDefect.length ? perDefect : [{ id: 'good', kind: Kind.judgedGood }]
  await node.post(`v1/results/${result.id}/dispositions`, { operator: 'Wang Fang', dispositions })
}

/** A node that has inspected so many boards. */
export function inspectedBoards(count: number): NodeSetup {
  return {
    prepare: (node) => renderBoards(node, count),
    populate: (node) => inspectBoards(node, readBoards(node)),
  }
}

/** Six of these boards have defects, and wait for a decision. */
export const eightBoards = inspectedBoards(8)
