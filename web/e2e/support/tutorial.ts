// Runs the commands of sections 6 and 7 of docs/tutorial.md, and compares their output with the printed one.
import { execFile } from 'node:child_process'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { isDeepStrictEqual, promisify } from 'node:util'
import { expect } from '@playwright/test'
import type { SimulatedCamera } from './cameras.ts'
import { waitTimeout } from './environment.ts'
import { privateAddress } from './network.ts'
import type { AssayNode } from './node.ts'
import type { Program } from './program.ts'

const root = resolve(import.meta.dirname, '../../..')

interface Step {
  commands: string
  output: string
}

/** The shell blocks from section 6 on, each with the output that is printed below it. */
function readSteps(file: string): Step[] {
  const text = readFileSync(resolve(root, file), 'utf8')
  const blocks = text.split('\n## 6. ')[1].matchAll(/```sh\n([^`]*)```(?:\s*```text\n([^`]*)```)?/g)
  return [...blocks].map(([, commands, output = '']) => ({ commands, output }))
}

/** Today's tutorial, and that of each version whose steps differ, because those must keep working. */
export function readTutorials(today: string): { file: string; steps: Step[] }[] {
  const files = [today, ...globSync('test/releases/*/tutorial.txt', { cwd: root })]
  const all = files.map((file) => ({ file, steps: readSteps(file) }))
  return all.filter(
    ({ steps }, i) => i === all.findIndex((other) => isDeepStrictEqual(other.steps, steps)),
  )
}

/** Plays the PLC and the MES. The agent's only camera must be set to the software trigger. */
export async function playPlcAndMes(
  node: AssayNode,
  agent: Program,
  camera: SimulatedCamera,
  steps: Step[],
) {
  const [configure, goodPart, badPart, ...queries] = steps
  expect(queries).toHaveLength(2)
  const plc = await privateAddress()
  const { listen } = await agent.waitForRecord('listen')
  const bash = async (commands: string) => {
    const script = commands
      .replaceAll(/127\.0\.0\.1([:/])7080/g, (_, separator) => plc.host + separator + plc.port)
      .replaceAll('127.0.0.1:7075', listen)
      .replaceAll('http://127.0.0.1:7071/', node.url)
    const options = { cwd: node.dir, timeout: waitTimeout }
    const { stdout } = await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], options)
    return stdout.replaceAll(/[ \r]+\n/g, '\n') // a terminal does not show these either
  }
  const cameraStatus = async () => {
    const response = await fetch(`http://${listen}/api/status`)
    return ((await response.json()) as { cameras: { session: string }[] }).cameras[0] ?? {}
  }
  const idle = { state: 'streaming', triggers: true, connected: true, waiting: 0 }

  // The budget and the timeout are long, so that a busy machine changes no verdict.
  await expect.poll(cameraStatus).toMatchObject(idle)
  const { session } = await cameraStatus()
  const file = node.path('cameras.yaml')
  const text = readFileSync(file, 'utf8')
  writeFileSync(file, text.replace(/^( +)station: .*$/m, '$&\n$1budget: 1m'))
  await expect
    .poll(cameraStatus)
    .toMatchObject({ ...idle, session: expect.not.stringContaining(session) })

  // The fixture must own the process, so the block's assayd only reports its arguments.
  const flags = await bash(`assayd() { echo -n "$@"; }\n${configure.commands}`)
  await node.stop('SIGTERM')
  await expect.poll(cameraStatus).toMatchObject({ connected: false })
  await node.start(
    ...flags.split(' '),
    `--set=listen.grpc=${node.grpcAddress}`,
    '--set=arming.timeout=1m',
  )
  await node.waitUntilReady()
  await expect.poll(cameraStatus).toMatchObject(idle)

  // As the tutorial says, the good cover can be a false call. No other reason may stop it.
  await camera.show('good')
  const answer = await bash(`${goodPart.commands}declare -f > functions.sh`)
  const { verdict, reason } = (await node.result('SN1')).effective
  const expected = (printed: string) =>
    reason === 'DEFECT'
      ? printed
          .replace('SN1 PASS', `SN1 ${verdict.replace('VERDICT_', '')}`)
          .replace('SN1 200', 'SN1 409 VERDICT')
      : printed
  expect(answer).toBe(expected(goodPart.output))

  await camera.show('bad')
  for (const { commands, output } of [badPart, ...queries]) {
    expect(await bash(`. ./functions.sh\n${commands}`), commands).toBe(expected(output))
  }
}
