// A throw-away PostgreSQL server. It listens only on a socket in its own folder, so it needs no free port.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@playwright/test'

/** Debian keeps the server's programs outside PATH. */
function programPath(name: string): string {
  const root = '/usr/lib/postgresql'
  const versions = existsSync(root) ? readdirSync(root).sort() : []
  return versions.map((version) => join(root, version, 'bin', name)).findLast(existsSync) ?? name
}

const idOfNobody = (flag: string) => Number(execFileSync('id', [flag, 'nobody']).toString())

/** Starts a server, and returns the value for the setting record.url. `scripts/setup.sh postgres` installs it. */
export async function startPostgres() {
  const dir = mkdtempSync(join(tmpdir(), 'assay-postgres-'))
  // PostgreSQL refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: idOfNobody('-u'), gid: idOfNobody('-g') } : null
  if (user) chownSync(dir, user.uid, user.gid)
  const options = { ...user, cwd: dir }
  const flags = ['--username=assay', '--auth=trust', '--encoding=UTF8', '--locale=C', '--no-sync']
  execFileSync(programPath('initdb'), [...flags, 'data'], options)

  const server = spawn(programPath('postgres'), ['-D', 'data', '-k', dir, '-h', ''], options)
  const exited = once(server, 'exit')
  const quit = () => server.kill('SIGQUIT')
  process.once('exit', quit)
  let log = ''
  server.stderr.setEncoding('utf8').on('data', (text: string) => (log += text))
  await expect.poll(() => log).toContain('ready to accept connections')
  return {
    url: `postgres://assay@/postgres?host=${dir}`,
    async stop() {
      quit()
      await exited
      rmSync(dir, { recursive: true, force: true })
    },
  }
}
