// As much of IPC-HERMES-9852 as the neighbours of a hop need to offer and request one board.
import type { Socket } from 'node:net'
import { expect } from '@playwright/test'

/** The values of the attribute FailedBoard. */
export const FailedBoard = { unknown: 0, good: 1, failed: 2 } as const

/** One machine's end of a Hermes connection. */
export class HermesPeer {
  private received = ''

  constructor(private readonly socket: Socket) {
    socket.setEncoding('utf8').on('data', (text: string) => (this.received += text))
    socket.on('error', () => socket.destroy()) // the hop is killed when the test ends
  }

  send(name: string, attributes: Record<string, string | number>, content = ''): void {
    const pairs = Object.entries(attributes).map(([key, value]) => `${key}="${value}"`)
    this.socket.write(`<Hermes><${name} ${pairs.join(' ')}>${content}</${name}></Hermes>`)
  }

  sendServiceDescription(machineId: string): void {
    const attributes = { MachineId: machineId, LaneId: 1, Version: '1.4' }
    this.send('ServiceDescription', attributes, '<SupportedFeatures/>')
  }

  /** The start tags of all received messages of this name. */
  messages(name: string): string[] {
    return this.received.match(new RegExp(`<${name}\\b[^>]*>`, 'g')) ?? []
  }

  /** Waits for the first message of this name, and returns its start tag. */
  async waitFor(name: string): Promise<string> {
    await expect.poll(() => this.messages(name), `Hermes message ${name}`).not.toHaveLength(0)
    return this.messages(name)[0]
  }
}
