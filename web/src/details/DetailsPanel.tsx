import { Link } from 'lucide-react'
import { Advice } from '../ui/EngineerDetails.tsx'
import {
  authorOf,
  isOfCall,
  standing,
  verdictOf,
  type Board,
  type Call,
  type Word,
} from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Places } from './Comparisons.tsx'
import { Mark, Said } from '../ui/badges.tsx'
import { Repairs } from './Repairs.tsx'
import { href } from '../app/route.ts'
import { causeOf, localTime } from '../i18n/en.ts'

/** Why the board is here: the chosen defect against the recipe, what the line was told, and what people said. */
export function Why({ board, call }: { board: Board; call: number }) {
  const { t, s, station, language } = useStation()
  const { result } = board,
    c = board.calls[call],
    { frame, key } = result
  const judged = result.judgements.find((j) => j.model?.name) ?? result.judgements[0]
  const lighting = judged?.detail?.includes('lighting differs: ') // as inspection.LightingNote
  const told = result.announced[0]
  const out = told?.at ?? judged?.at
  const { open, calls, whole } = station.said(board),
    other = station.waits(board) && s.others.get(board.id)
  return (
    <aside className="why" tabIndex={0} aria-label={t.why(t[board.verdict])}>
      {other && (
        <p className="hint" role="status">
          {t.claimedBy(other)}
        </p>
      )}
      {result.superseded && (
        <p className="hint" role="status">
          {t.supersededLong}
        </p>
      )}
      {whole?.kind === 'inconclusive' && (
        <p className="hint">{t.heldBy(authorOf(board, whole) ?? '…', whole.comment)}</p>
      )}
      {c ? (
        <Defect board={board} call={c} />
      ) : (
        <div>
          <Mark verdict={board.verdict}>{board.verdict === 'PASS' ? t.goodImage : undefined}</Mark>
          <h1>{frame?.serial || t.noSerial}</h1>
          <p>{t.noDefects}</p>
        </div>
      )}
      {board.frozen && <p className="hint">{t.frozen}</p>}
      <Repairs key={board.id} board={board} />
      {open && calls.length > 0 && !calls.includes(undefined) && (
        <p className="hint" role="status">
          {t.stillOpen}
        </p>
      )}
      <section>
        <List
          rows={[
            [t.serial, frame?.serial],
            [t.lot, frame?.lot],
            [t.order, frame?.workOrder],
            [t.view, frame?.view],
            [t.station, [key?.line, key?.station].filter(Boolean).join(' / ')],
            [t.time, result.received && localTime(result.received, language)],
          ]}
        />
        <a className="tool" href={href('results', { serial: frame?.serial, id: board.id })}>
          <Link size={15} />
          <span>{t.link}</span>
        </a>
      </section>
      <section>
        <h2>{t.why(t[told ? verdictOf(told.verdict) : board.verdict])}</h2>
        <p>
          {board.calls.length
            ? t.called(
                board.calls.filter((x) => x.verdict === 'FAIL').length,
                board.calls.filter((x) => x.verdict !== 'FAIL').length,
              )
            : causeOf(result, t)}
        </p>
        {lighting && <p className="hint">{t.lighting}</p>}
        <List
          rows={[
            [t.recipe, judged?.recipe && `${judged.recipe.name}, ${judged.recipe.revision}`],
            [t.model, judged?.model?.name && `${judged.model.name}@${judged.model.version}`],
            [
              t.verdictAfter,
              out &&
                result.received &&
                duration(Date.parse(out) - Date.parse(result.received)) +
                  (frame?.budget ? ` ${t.of} ${duration(1000 * parseFloat(frame.budget))}` : ''),
            ],
          ]}
        />
        <Advice lines={[judged?.detail]} />
      </section>
      <Places board={board} box={c?.box} />
      <Words board={board} words={standing(board.words)} />
    </aside>
  )
}

/** Recorded decisions, each with its author. */
export function Words({ board, words }: { board: Board; words: Word[] }) {
  const { t, name } = useStation()
  return (
    words.length > 0 && (
      <section>
        <h2>{t.words}</h2>
        <ul className="words">
          {words.map((w) => {
            const about = isOfCall(w.kind)
              ? board.calls.find((x) =>
                  x.members.some((m) => m.judgement === w.judgement && m.defectId === w.defectId),
                )?.class
              : w.class
            return (
              <li key={w.id}>
                <Said kind={w.kind} />
                {about && <span>{name(board, about)}</span>}
                <span className="dim">{authorOf(board, w)}</span>
                {w.bulk && <span className="dim">{t.inBulk}</span>}
                {w.comment && <q>{w.comment}</q>}
              </li>
            )
          })}
        </ul>
      </section>
    )
  )
}

const duration = (ms: number) =>
  ms < 10_000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 1000)} s`

function Defect({ board, call: c }: { board: Board; call: Call }) {
  const { t, station, name } = useStation()
  const rule = station.ruleOf(board, c.class),
    fails = rule && rule.rejectAt <= 1 // above 1: people alone fail it
  const mm = c.mm && `${(c.mm.x2 - c.mm.x1).toFixed(2)} × ${(c.mm.y2 - c.mm.y1).toFixed(2)} mm`
  return (
    <div>
      <Mark verdict={c.verdict} />
      <h1>{name(board, c.class)}</h1>
      <div className="big" role="img" aria-label={`${t.score} ${c.score.toFixed(2)}`}>
        <b>{`${t.score} ${c.score.toFixed(2)}`}</b>
        {rule && (
          <span className="track">
            <i className="look" style={{ left: `${rule.reviewAt * 100}%` }} />
            {fails && <i className="fail" style={{ left: `${rule.rejectAt * 100}%` }} />}
            <u style={{ left: `${c.score * 100}%` }} />
          </span>
        )}
        {rule && (
          <span className="dim">{`${t.reviewAt(rule.reviewAt.toFixed(2))} · ${fails ? t.rejectAt(rule.rejectAt.toFixed(2)) : t.neverFails}`}</span>
        )}
      </div>
      <List
        rows={[
          [
            t.size,
            mm ?? `${Math.round(c.box.x2 - c.box.x1)} × ${Math.round(c.box.y2 - c.box.y1)} px`,
          ],
          [t.code, c.code],
          [t.severity, c.severity ? t.of5(c.severity) : ''],
          [t.region, [c.region, c.unit].filter(Boolean).join(', ')],
        ]}
      />
    </div>
  )
}

function List({ rows }: { rows: [string, string | null | undefined | false][] }) {
  return (
    <dl>
      {rows
        .filter(([, value]) => value)
        .map(([term, value]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd title={value || ''}>{value}</dd>
          </div>
        ))}
    </dl>
  )
}
