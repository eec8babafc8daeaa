import { useApp } from '../app/context.ts'
import { formatDateTime } from '../i18n/index.ts'
import { Dialog } from '../ui/Dialog.tsx'
import type { Result } from '../wire.gen.ts'

/** How many serials the dialog lists. One more result says that there are others. */
export const maxSerials = 20

interface Props {
  text: string
  results: Result[]
  onChoose(serial: string): void
  onClose(): void
}

/**
 * The serials that begin or end with a text. A person chooses, even among one: it may be another part.
 * It shows no verdict, because that of a serial's newest image is not the part's.
 */
export function SerialDialog({ text, results, onChoose, onClose }: Props) {
  const { t } = useApp()
  return (
    <Dialog title={t.similarSerials(text)} onClose={onClose} className="small">
      <p className="muted">{results.length > maxSerials ? t.moreSerials : t.chooseSerial}</p>
      <ul className="serial-choices">
        {results.slice(0, maxSerials).map(({ id, frame, key, received }) => (
          <li key={id}>
            <button className="tool-button" onClick={() => onChoose(frame.serial)}>
              <span className="grow">
                <b translate="no">{frame.serial}</b>
                <small className="muted">
                  {`${key?.line} / ${key?.station} · ${formatDateTime(received ?? '')}`}
                </small>
              </span>
            </button>
          </li>
        ))}
      </ul>
      <button className="button-secondary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}
