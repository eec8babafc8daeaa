// A simulated GigE Vision camera and a camera agent. Both end with their node.
import { randomInt } from 'node:crypto'
import { expect } from '@playwright/test'
import type { AssayNode } from './node.ts'
import type { Program } from './program.ts'

export interface SimulatedCamera {
  /** Discovery also finds the cameras of other tests, so choose by it. */
  serial: string
  address: string
  /** Types a word of `assay-lab camera`. Frames that are exposed afterwards follow it. */
  show(word: 'good' | 'bad' | 'blur' | 'sharp' | 'pulse'): Promise<void>
}

/** Starts a camera that sees a new pump cover in each frame. A bad one has a blocked bore. */
export async function startCamera(node: AssayNode): Promise<SimulatedCamera> {
  const serial = `SIM-${randomInt(100_000, 1_000_000)}`
  const program = node.startLab(['camera', '--serial', serial])
  const address = () => /\b127\.[\d.]+\d/.exec(program.stdout)?.[0]
  await expect.poll(() => address() ?? program.stderr, { intervals: [20] }).toMatch(/^127\./)
  return {
    serial,
    address: address()!,
    async show(word) {
      const before = program.stdout.length
      program.type(word)
      await expect.poll(() => program.stdout.length, { intervals: [20] }).toBeGreaterThan(before)
    },
  }
}

/** Starts `assay cameras run` in the node's folder, which need not have a cameras.yaml. */
export function startAgent(node: AssayNode, ...flags: string[]): Program {
  return node.startClient(['cameras', 'run', '--listen', '127.0.0.1:0', ...flags])
}
