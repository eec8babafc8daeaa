// What a station's PLC has asked, and what it was told.
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { describeDefect } from '../../details/explanation.ts'
import { CauseText } from '../../details/Reasons.tsx'
import { formatAge, formatTime } from '../../i18n/index.ts'
import { useClassLabel } from '../../line/useClassLabel.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { ProblemText } from '../../problems/ProblemText.tsx'
import { EngineerDetails } from '../../ui/EngineerDetails.tsx'
import { Explanation } from '../../ui/Explanation.tsx'
import { usePolled } from '../../ui/hooks.ts'
import type { HandshakeRequest, Station } from '../../wire.gen.ts'
import { Card, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup } from './api.ts'
import { texts } from './i18n/index.ts'

/** Milliseconds. */
const recipesInterval = 60_000

const milliseconds = (duration: string) => 1000 * parseFloat(duration)

export function Handshake({ station }: { station: Station }) {
  const { t, language } = useApp()
  const text = useTexts(texts).plc
  const hasDefects = station.handshake?.requests.some(({ defect }) => defect)
  const loadRecipes = async () => (hasDefects ? (await call('GET /v1/recipes')).recipes : [])
  const classLabel = useClassLabel(usePolled(loadRecipes, recipesInterval, hasDefects).value ?? [])
  if (!station.handshake) {
    return (
      <Card title={text.title}>
        <p className="muted">{text.none}</p>
      </Card>
    )
  }

  const { modbus, holder, problem, requests, selection } = station.handshake
  const after = (took: string | null) => (took ? `${Math.round(milliseconds(took))} ms` : '–')
  const facts = [
    [text.address, modbus?.host],
    [text.lastWrite, modbus && text.ago(formatAge(milliseconds(modbus.silentFor ?? '0'), t))],
    [text.ready, modbus && (modbus.ready ? text.on : text.off)],
    [
      text.selection,
      selection &&
        [
          selection.recipe || selection.recipeNumber,
          selection.lot,
          selection.status === 'SELECTION_STATUS_READY' ? text.selectionReady : selection.detail,
        ]
          .filter(Boolean)
          .join(' · '),
    ],
    [text.holder, holder],
  ].filter(([, value]) => value)
  return (
    <Card title={text.title}>
      {inSetup(station) && <p className="muted">{text.stepsInSetup}</p>}
      {modbus?.heartbeatStopped && <Note tone="bad">{text.heartbeatStopped}</Note>}
      {facts.length > 0 && (
        <dl>
          {facts.map(([term, value]) => (
            <div key={term}>
              <dt>{term}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
      )}
      {problem ? (
        <Note tone="bad">
          <NodeText>{problem}</NodeText>
        </Note>
      ) : (
        <Table
          label={text.requests}
          rows={requests}
          keyOf={({ runId }) => runId}
          empty={text.noRequest}
          columns={[
            { title: text.requested, cell: ({ time }) => time && formatTime(time, language) },
            ...(modbus
              ? [{ title: text.number, cell: (r: HandshakeRequest) => r.number || '–' }]
              : []),
            { title: text.serial, cell: ({ serial }) => serial || '–' },
            { title: text.armed, kind: 'number', cell: ({ armedAfter }) => after(armedAfter) },
            { title: text.image, kind: 'number', cell: ({ imageAfter }) => after(imageAfter) },
            {
              title: text.answer,
              cell: (request) => (
                <>
                  <Answer request={request} classLabel={classLabel} />
                  <Findings request={request} />
                </>
              ),
            },
          ]}
        />
      )}
      <Explanation>{text.steps}</Explanation>
    </Card>
  )
}

function Findings({ request: { findings } }: { request: HandshakeRequest }) {
  const text = useTexts(texts).plc
  if (!findings) return null
  const { defectClass, defectCode, defectNumber, failedTools, readSerial } = findings
  return (
    <div className="muted">
      {defectClass && <div>{text.defect(defectCode || defectClass, defectNumber)}</div>}
      {failedTools > 0 && <div>{text.tools(failedTools)}</div>}
      {readSerial && <div>{text.readSerial(readSerial)}</div>}
      {findings.plcValues.map(({ name, number, unit }, position) => {
        const reading = number === undefined ? text.invalid : `${number} ${unit}`
        return name && <div key={position}>{text.value(position, name, reading)}</div>
      })}
    </div>
  )
}

interface AnswerProps {
  request: HandshakeRequest
  classLabel(name: string): string
}

/** The part's worst defect comes first, then why an image was not judged, and then the interlock's refusal. */
function WhyNotGood({ request, classLabel }: AnswerProps) {
  const { t } = useApp()
  const { defect, threshold, refusal, fault, detail } = request
  const cause = fault ? { code: 'ARMING' } : request.cause
  return (
    <div>
      {defect && (
        <p>
          <b>{describeDefect(defect, t, classLabel, threshold)}</b>
        </p>
      )}
      {cause && (
        <p>
          <CauseText cause={cause} withoutLink />
        </p>
      )}
      {fault ? (
        <EngineerDetails messages={[detail]} />
      ) : (
        <p>
          <ProblemText problem={{ ...refusal, text: detail }} />
        </p>
      )}
    </div>
  )
}

function Answer({ request, classLabel }: AnswerProps) {
  const text = useTexts(texts).plc
  // This is what the PLC was told. It is not green, because the part may have been stopped since.
  if (request.ok) return <Status tone="neutral">OK</Status>
  if (!request.decided) {
    const awaited = request.armedAfter ? text.noImageYet : text.notArmedYet
    return <Status tone="neutral">{request.imageAfter ? text.judging : awaited}</Status>
  }
  const worked = request.setup && !request.fault
  return (
    <div className="station-answer">
      <Status tone={worked ? 'warning' : 'bad'}>NG</Status>
      {worked ? text.workedInSetup : <WhyNotGood request={request} classLabel={classLabel} />}
    </div>
  )
}
