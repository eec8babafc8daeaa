// An assayd as a child process, in a temporary folder of its own.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@playwright/test'
import type { ListAlarmEventsResponse, ListResultsResponse, Result } from '../../src/wire.gen.ts'
import { reservePort } from './network.ts'
import { failOnCrash, Program } from './program.ts'

export type Settings = Record<string, string>

/** Describes the state in which a test finds its node. */
export interface NodeSetup {
  settings?: Settings
  /** The node runs a camera agent in its folder `assay-cameras`, as that of `make run` does. */
  cameras?: boolean
  /** Writes files into the node's empty folder before its first start. */
  prepare?(node: AssayNode): Promise<void>
  /** Fills the running node through its API or the command line. */
  populate?(node: AssayNode): Promise<void>
}

/** The exit status of `assay stream` when no model judged some of the frames. */
export const notJudged = 3

export const password = 'correct horse'

/** A node that has this folder takes it as `models.dir`. */
export const modelsDir = 'test-models'

const defaultSettings: Settings = {
  'node.name': 'demo',
  'node.data_dir': 'data',
  'listen.grpc': '127.0.0.1:0',
  'log.format': 'json',
  'recipes.dir': 'recipes',
  'recipes.scan_every': '100ms',
  'images.min_free': '0',
  // Measuring a model takes seconds at each start.
  'inference.measure': '0s',
}

export class AssayNode {
  readonly dir = mkdtempSync(join(tmpdir(), 'assay-page-'))
  /** The address of the page, with a slash at its end. */
  url = ''
  grpcAddress = ''
  cameras = false
  private readonly settings: Settings
  private server?: Program
  private readonly programs: Program[] = []

  constructor(settings: Settings = {}) {
    this.settings = { ...defaultSettings, ...settings }
  }

  /** What the node and its background clients have written to standard error. */
  get log(): string {
    return this.programs.map((program) => program.stderr).join('\n')
  }

  path(...parts: string[]): string {
    return join(this.dir, ...parts)
  }

  /** A path in the node's copy of a model version, such as `lid@1`. Its revision names the folder. */
  modelPath(version: string, file: string): string {
    const revisions = this.path('data/revisions')
    for (const name of readdirSync(revisions, { recursive: true, encoding: 'utf8' })) {
      if (!name.endsWith('.revision.json')) continue
      const text = readFileSync(join(revisions, name), 'utf8')
      const revision = JSON.parse(text) as { name: string; digest: string }
      if (revision.name === version) return this.path('data/models', revision.digest, file)
    }
    throw new Error(`the node has no model ${version}`)
  }

  /** Starts the node. After a restart it has the same URL, so that an open page finds it again. */
  async start(...flags: string[]): Promise<void> {
    mkdirSync(this.path(this.settings['recipes.dir']), { recursive: true })
    if (existsSync(this.path(modelsDir))) this.settings['models.dir'] ??= modelsDir
    this.settings['listen.http'] ??= `127.0.0.1:${await reservePort()}`
    const args = Object.entries(this.settings).flatMap(([k, v]) => ['--set', `${k}=${v}`])
    if (this.cameras) args.push('--cameras', 'assay-cameras')
    const addressFile = this.path('data/addresses.json')
    rmSync(addressFile, { force: true }) // a node that was killed has left its own behind
    this.server = new Program('assayd', [...args, ...flags], this.dir)
    this.programs.push(this.server)

    await this.server.waitUntil(() => existsSync(addressFile))
    const { http, grpc } = JSON.parse(readFileSync(addressFile, 'utf8')) as Record<string, string>
    const scheme = this.settings['access.require'] === 'always' ? 'https' : 'http'
    this.url = `${scheme}://${http}/`
    this.grpcAddress = grpc
  }

  /** Waits until the models are loaded. A node without a recipe never gets there. */
  async waitUntilReady(): Promise<void> {
    await expect(() => this.cli(['status'])).toPass({ intervals: [100] })
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await this.server?.stop(signal)
  }

  async dispose(): Promise<void> {
    await Promise.all(this.programs.map((program) => program.stop('SIGKILL')))
    rmSync(this.dir, { recursive: true, force: true })
    failOnCrash()
  }

  /** Runs a command of `assay` in the node's folder, and returns its output. */
  cli(args: string[], { input = '', status = 0 } = {}): Promise<string> {
    const address = `unix:${this.path('data/control.sock')}`
    return new Program('assay', ['--addr', address, ...args], this.dir, input).output(status)
  }

  /**
   * Runs `assay teach` on a scratch node, and puts the product into this node's folders of models and recipes.
   * This node then has the product, but no collection. Paths in args are relative to this node's folder.
   */
  async addTaughtFiles(product: string, args: string[]): Promise<void> {
    const teacher = new AssayNode()
    try {
      await teacher.start()
      const assay = (...command: string[]) =>
        new Program('assay', ['--addr', teacher.grpcAddress, ...command], this.dir).output()
      await assay('teach', '--release', ...args)
      await assay('products', 'export', product, '--out', teacher.path('product.zip'))
      execFileSync('unzip', ['-q', 'product.zip', '-d', 'product'], { cwd: teacher.dir })
      const models = this.path(this.settings['models.dir'] ?? modelsDir)
      cpSync(teacher.path('product/models'), models, { recursive: true })
      await assay('recipes', 'export', product, '--dir', this.settings['recipes.dir'])
    } finally {
      await teacher.dispose()
    }
  }

  /** Starts a command of `assay` that prints JSON and runs until the node is disposed of. */
  startClient(args: string[]): Program {
    const client = new Program('assay', ['--addr', this.grpcAddress, '--json', ...args], this.dir)
    this.programs.push(client)
    return client
  }

  /** Starts a command of `assay-lab` that runs until the node is disposed of. */
  startLab(args: string[]): Program {
    const program = new Program('assay-lab', args, this.dir, null)
    this.programs.push(program)
    return program
  }

  /** Starts the EtherNet/IP adapter with a key of its own. It runs until the node is disposed of. */
  async startAdapter(): Promise<void> {
    await this.cli(['keys', 'create', 'enip', '--role=mes', '--out=enip.assay'])
    this.programs.push(new Program('assay-enip', ['serve', '--as=enip.assay'], this.dir))
  }

  /** Sends images, or a folder of them, as a camera does. The keys of flags are those of `assay stream`. */
  async stream(sources: string[], flags: Record<string, string | number | boolean>, status = 0) {
    // The budget is long, so that a busy machine changes no verdict.
    const args = Object.entries({ budget: '10m', ...flags }).map(([k, v]) => `--${k}=${v}`)
    await this.cli(['stream', ...args, ...sources], { status })
  }

  async addUser(name: string, ...flags: string[]): Promise<void> {
    await this.cli(['users', 'add', name, ...flags], { input: `${password}\n` })
  }

  /** Lists the newest results through the control socket, which needs no login. */
  async resultsFromCli(...flags: string[]): Promise<Result[]> {
    const output = await this.cli(['--json', 'results', '--limit=1000', ...flags])
    const lines = output.split('\n').filter(Boolean)
    return lines.map((line) => JSON.parse(line))
  }

  /** The kinds of alarm that were ever raised at a station. An alarm may have been cleared since. */
  async raisedAlarms(): Promise<string[]> {
    const { events } = await this.get<ListAlarmEventsResponse>('v1/alarms/events')
    return [...new Set(events.filter((it) => it.station).map((it) => it.kind))].sort()
  }

  async get<T>(path: string): Promise<T> {
    const response = await fetch(this.url + path)
    if (!response.ok) throw new Error(`GET ${path}: ${response.status} ${await response.text()}`)
    return (await response.json()) as T
  }

  async post(path: string, body: unknown): Promise<void> {
    const response = await fetch(this.url + path, { method: 'POST', body: JSON.stringify(body) })
    if (!response.ok) throw new Error(`POST ${path}: ${response.status} ${await response.text()}`)
  }

  async results(query = ''): Promise<Result[]> {
    return (await this.get<ListResultsResponse>(`v1/results?${query}`)).results
  }

  /** The newest result of a serial. */
  async result(serial: string): Promise<Result> {
    const [result] = await this.results(`serial=${serial}`)
    if (!result) throw new Error(`the node has no result of ${serial}`)
    return result
  }

  /** The results that wait for a decision, oldest first. */
  openResults(): Promise<Result[]> {
    return this.results('open=true&ascending=true&page_size=1000')
  }

  async openCount(query = ''): Promise<number> {
    return (await this.get<ListResultsResponse>(`v1/results?open=true&${query}`)).totalSize
  }

  /** A node writes an image after its verdict. */
  async waitForImages(): Promise<void> {
    const states = async () => (await this.resultsFromCli()).map((r) => r.image?.state)
    await expect.poll(states).not.toContain('IMAGE_STATE_PENDING')
  }
}

/** The nodes of one worker process. It runs each setup once, and starts nodes on copies of the outcome. */
export class NodePool {
  private readonly snapshots = new Map<NodeSetup, AssayNode>()
  private readonly sharedNodes = new Map<NodeSetup, AssayNode>()
  private readonly nodes: AssayNode[] = []

  /** Starts a node that no other test sees. */
  async start(setup: NodeSetup): Promise<AssayNode> {
    const snapshot = this.snapshots.get(setup) ?? (await this.takeSnapshot(setup))
    const node = this.create(setup)
    cpSync(snapshot.dir, node.dir, { recursive: true })
    await node.start()
    if (setup.populate) {
      await node.waitUntilReady()
      // A copy of a database counts as a restore, which stops all its parts.
      const hasParts = (await node.resultsFromCli()).length > 0
      if (hasParts) await node.cli(['free', '--all', '--reason=a copy'])
    }
    return node
  }

  /** Returns the one node of all tests that record nothing. */
  async shared(setup: NodeSetup): Promise<AssayNode> {
    const node = this.sharedNodes.get(setup) ?? (await this.start(setup))
    this.sharedNodes.set(setup, node)
    return node
  }

  async dispose(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.dispose()))
  }

  private create(setup: NodeSetup): AssayNode {
    const node = new AssayNode(setup.settings)
    node.cameras = setup.cameras ?? false
    this.nodes.push(node)
    return node
  }

  private async takeSnapshot(setup: NodeSetup): Promise<AssayNode> {
    const node = this.create(setup)
    await setup.prepare?.(node)
    if (setup.populate) {
      await node.start()
      await node.waitUntilReady()
      await setup.populate(node)
      await node.waitForImages()
      await node.stop('SIGTERM')
    }
    this.snapshots.set(setup, node)
    return node
  }
}
