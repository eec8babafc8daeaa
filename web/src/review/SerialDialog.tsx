import { useApp } from '../app/context.ts'
import { formatDateTime } from '../i18n/index.ts'
import { stopOf } from '../state/stop.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { StopLine } from '../ui/stops.tsx'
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
 * It shows a stop but no verdict, because that of a serial's newest image is not the part's.
 */
export function SerialDialog({ text, results, onChoose, onClose }: Props) {
  const { t } = useApp()
  return (
    <Dialog title={t.similarSerials(text)} onClose={onClose} className="small">
      <p className="muted">{results.length > maxSerials ? t.moreSerials : t.chooseSerial}</p>
      <ul className="serial-choices">
        {results.slice(0, maxSerials).map((result) => (
          <li key={result.id}>
            <button className="tool-button" onClick={() => onChoose(result.frame.serial)}>
              <span className="grow">
                <b translate="no">{result.frame.serial}</b>
                <small className="muted">
                  {`${result.key.line} / ${result.key.station} · ${formatDateTime(result.received ?? '')}`}
                </small>
                <StopLine stop={stopOf(result)} />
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
