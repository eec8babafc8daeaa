import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'

/** A port on an address that no other test uses, so that it stays free. */
export async function privateAddress(): Promise<{ host: string; port: number }> {
  const host = `127.77.${(process.pid >> 8) & 255}.${process.pid & 255}`
  const server = createServer().listen(0, host)
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return { host, port }
}
