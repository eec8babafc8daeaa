// Add-ons are the pretrained models that an admin installs: the text model and the larger backbone.
import { useEffect, useState } from 'react'
import { createPortal } from 'react-dom'
import { apiURL } from '../../api/routes.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { Card, ErrorText, Field, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { InstallDialog, type AddonKind } from './InstallDialog.tsx'

/** A window event: this page has installed an add-on. */
const installedEvent = 'assay:addon'

/** The installed add-ons of a kind. id is that of the newest. */
export function useAddon(kind: AddonKind) {
  const { value, error, reload } = useResource(apiURL('/v1/addons'))
  useEffect(() => {
    addEventListener(installedEvent, reload)
    return () => removeEventListener(installedEvent, reload)
  }, [])
  const all = value?.addons.filter((addon) => addon.kind === kind) ?? []
  return { all, error, loaded: Boolean(value), installed: all.length > 0, id: all.at(0)?.id ?? '' }
}

interface InstallProps {
  kind: AddonKind
  /** The button stays once a text model is installed, and offers another one. */
  another?: boolean
  onInstalled?(id: string): void
}

/** A button that installs a missing add-on. It may stand inside a form. */
export function InstallAddon({ kind, another, onInstalled }: InstallProps) {
  const text = useTexts(texts)
  const { loaded, installed } = useAddon(kind)
  const [open, setOpen] = useState(false)
  const close = (id?: string) => {
    setOpen(false)
    if (!id) return
    dispatchEvent(new Event(installedEvent))
    onInstalled?.(id)
  }
  // React passes the submit of the dialog's login on to a form around the button, even through a portal.
  const dialog = (
    <div onSubmit={(event) => event.stopPropagation()}>
      <InstallDialog kind={kind} onClose={close} />
    </div>
  )
  return (
    <>
      {loaded && (!installed || another) && (
        <button type="button" className="button-secondary" onClick={() => setOpen(true)}>
          {installed ? text.another : text[kind].install}
        </button>
      )}
      {open && createPortal(dialog, document.querySelector('.console') ?? document.body)}
    </>
  )
}

/** The field of a text tool that names its model. */
export function TextModelChoice({
  value,
  onChange,
}: {
  value: string
  onChange(id: string): void
}) {
  const text = useTexts(texts)
  const { all, installed } = useAddon('text')
  const isKnown = all.some(({ id }) => id === value)
  return (
    <>
      {installed && (
        <Field label={text.text.title}>
          <select value={isKnown ? value : ''} onChange={(event) => onChange(event.target.value)}>
            {!isKnown && (
              <option value="" disabled>
                {text.choose}
              </option>
            )}
            {all.map(({ id, at }) => (
              <option key={id} value={id}>{`${id}, ${formatDateTime(at!)}`}</option>
            ))}
          </select>
        </Field>
      )}
      <InstallAddon kind="text" another onInstalled={onChange} />
    </>
  )
}

/** The tab of the page System. */
export const Addons = () => (
  <>
    <AddonCard kind="text" />
    <AddonCard kind="backbone" />
  </>
)

function AddonCard({ kind }: { kind: AddonKind }) {
  const text = useTexts(texts)
  const { all, error, loaded, installed } = useAddon(kind)
  const isText = kind === 'text'
  return (
    <Card title={text[kind].title} actions={<InstallAddon kind={kind} another={isText} />}>
      <p>
        {loaded && (
          <Status tone={installed ? 'good' : 'neutral'}>
            {installed ? text.installed : text.missing}
          </Status>
        )}{' '}
        {text[kind].about} {isText && installed && text.anotherHint}
      </p>
      {all.map(({ id, by, at }) => (
        <p key={id} className="muted">
          {id ? `${id} · ${text.origin(by, formatDateTime(at!))}` : text.local}
        </p>
      ))}
      <ErrorText error={error} />
    </Card>
  )
}
