// Shows an admin who has come back with a backup, before the takeover gives them their full rights. See ADR 0064.
import { useApp } from '../../app/context.ts'
import type { RestoredCredential } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import '../ui/style.css'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

interface Props {
  credentials: RestoredCredential[]
  onConfirm(): Promise<void>
  onClose(): void
}

export default function TakeoverDialog({ credentials, onConfirm, onClose }: Props) {
  const { t } = useApp()
  const { takeover: text, access } = useTexts(texts)
  const kinds: Record<string, string | undefined> = text.kinds
  const roles: Record<string, { name: string } | undefined> = access.roles
  return (
    <FormDialog
      title={t.takeover.confirm}
      submit={t.takeover.confirm}
      onSubmit={onConfirm}
      onClose={onClose}
    >
      <p>{text.effect}</p>
      <div className="button-row">
        <a className="tool-button button-secondary" href="#system/access" onClick={onClose}>
          {access.title}
        </a>
      </div>
      <Table
        label={text.credentials}
        rows={credentials}
        keyOf={({ kind, name, created }) => `${kind} ${name} ${created}`}
        empty={text.none}
        columns={[
          { title: access.name, cell: ({ name }) => <b>{name}</b> },
          { title: text.kind, cell: ({ kind }) => kinds[kind] ?? kind },
          { title: access.role, cell: ({ role }) => roles[role]?.name ?? role },
          { title: access.lines, cell: ({ lines }) => lines.join(', ') || access.allLines },
        ]}
      />
      {credentials.some(({ kind }) => kind === 'certificate') && (
        <p>
          {text.revokeCertificate} <code>assay certs revoke NAME</code>
        </p>
      )}
      <p className="muted">{text.final}</p>
    </FormDialog>
  )
}
