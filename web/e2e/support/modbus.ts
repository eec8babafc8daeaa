// A PLC that speaks Modbus TCP. The registers are those of docs/reference/plc.md.
import { once } from 'node:events'
import { utimesSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { parse } from 'node:path'
import { expect } from '@playwright/test'
import { privateAddress } from './network.ts'
import type { AssayNode } from './node.ts'

const station = { line: 'demo', station: 'sorter' }

export class ModbusPlc {
  private readonly node: AssayNode
  private readonly socket: Socket
  private requests = 0

  private constructor(node: AssayNode, socket: Socket) {
    this.node = node
    this.socket = socket
  }

  /** Restarts the node with a port for the station demo/sorter, and connects to it. */
  static async connect(node: AssayNode): Promise<ModbusPlc> {
    const { host, port } = await privateAddress()
    await node.stop('SIGTERM')
    await node.start(
      '--set=plc.allow=127.0.0.0/8',
      `--set=plc.modbus.listen=${host}:${port}`,
      '--set=plc.modbus.stations=[{unit: 1, line: demo, station: sorter}]',
    )
    await node.waitUntilReady()
    const socket = connect(port, host).on('error', () => {})
    await once(socket, 'connect')
    return new ModbusPlc(node, socket.unref())
  }

  /** Sends a function with two arguments, and returns the registers of the answer. */
  private async call(code: number, address: number, value: number): Promise<Buffer> {
    const request = Buffer.from([0, 1, 0, 0, 0, 6, 1, code, 0, 0, 0, 0])
    request.writeUInt16BE(address, 8)
    request.writeUInt16BE(value, 10)
    this.socket.write(request)
    const [answer] = (await once(this.socket, 'data')) as [Buffer]
    expect(answer[7], 'the function code of the answer').toBe(code)
    return answer.subarray(9)
  }

  /** Announces a part, and sends its image. Returns the verdict, and the first value if that is valid. */
  inspect(recipe: string, file: string) {
    return this.request(parse(file).name, async () => {
      utimesSync(file, new Date(), new Date()) // The file's time counts as the time of capture.
      await this.node.stream([file], { ...station, recipe })
    })
  }

  /** Like inspect, for a camera that the test triggers itself. */
  async request(name: string, trigger: () => Promise<void>) {
    const n = ++this.requests
    const read = (address: number, count = 1) => this.call(4, address, count)
    const register = async (address: number) => (await read(address)).readUInt16BE()
    const serial = Buffer.alloc(64)
    serial.write(name)
    for (let i = 0; i < 32; i++) await this.call(6, i, serial.readUInt16BE(2 * i))
    await this.call(6, 32, n)
    await expect.poll(() => register(3)).toBe(n)
    await trigger()
    const slot = 16 + 4 * (n % 8)
    await expect.poll(() => register(slot)).toBe(n)
    const values = await read(344 + 18 * (n % 8), 4)
    return {
      verdict: ['UNDETERMINED', 'PASS', 'REVIEW', 'FAIL'][await register(slot + 1)],
      value: values.readUInt16BE(2) & 1 ? values.readFloatBE(4) : undefined,
    }
  }
}
