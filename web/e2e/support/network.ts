import { randomInt } from 'node:crypto'
import { type EventEmitter, once } from 'node:events'
import { connect, createServer } from 'node:net'

/** Reports whether the event comes, instead of an error. */
function succeeds(emitter: EventEmitter, event: string): Promise<boolean> {
  return once(emitter, event).then(
    () => true,
    () => false,
  )
}

/**
 * Reserves a port until this process ends, so that the port stays free while its server restarts.
 * The even port below it serves as the lock, as internal/localport/localport.go explains.
 */
export async function reservePort(): Promise<number> {
  for (let attempt = 0; attempt < 1000; attempt++) {
    const port = 10001 + 2 * randomInt(3000)
    const lock = createServer().unref()
    if (!(await succeeds(lock.listen(port - 1, '127.0.0.1'), 'listening'))) continue
    const probe = connect(port, '127.0.0.1')
    if (!(await succeeds(probe, 'connect'))) return port
    probe.destroy()
    lock.close()
  }
  throw new Error('no port from 10000 to 15999 can be reserved')
}

/** A reserved port on an address that no other test uses, so that fixed ports are free there too. */
export async function privateAddress(): Promise<{ host: string; port: number }> {
  const host = `127.77.${(process.pid >> 8) & 255}.${process.pid & 255}`
  return { host, port: await reservePort() }
}
