import type { Dispatch, SetStateAction } from 'react'
import { useApp } from '../app/context.ts'
import type { Command, PlainCommand } from '../keyboard/commands.ts'
import { isAdjusted, noAdjustments, type Adjustments, type Layers } from './layers.ts'

interface Props {
  layers: Layers
  showsAdjustments: boolean
  hasHeatmap: boolean
  hasReference: boolean
  onLayersChange: Dispatch<SetStateAction<Layers>>
  onCommand(command: Command): void
  onFlickerEnd(): void
}

export function ViewerToolbar(props: Props) {
  const { layers, hasHeatmap, hasReference, onLayersChange, onCommand, onFlickerEnd } = props
  const { t } = useApp()
  const run = (type: PlainCommand) => () => onCommand({ type })
  const adjust = (change: Partial<Adjustments>) =>
    onLayersChange((old) => ({ ...old, adjustments: { ...old.adjustments, ...change } }))
  return (
    <div
      className="viewer-toolbar"
      role="toolbar"
      aria-label={t.keysView}
      onPointerUp={(event) => (event.target as HTMLElement).blur()}
    >
      <ToolButton label={t.boxes} shortcut="B" pressed={layers.boxes} onClick={run('boxes')} />
      {hasHeatmap && (
        <ToolButton
          label={t.heatmap}
          shortcut="H"
          pressed={layers.heatmap}
          onClick={run('heatmap')}
        />
      )}
      {hasHeatmap && layers.heatmap && (
        <input
          type="range"
          aria-label={t.heatmapOpacity}
          title={t.heatmapOpacity}
          min="0.1"
          max="1"
          step="0.05"
          value={layers.heatmapOpacity}
          onChange={(event) =>
            onLayersChange({ ...layers, heatmapOpacity: Number(event.target.value) })
          }
        />
      )}
      {hasReference && (
        <>
          <i className="gap" />
          <button
            className="tool-button"
            aria-pressed={layers.flicker}
            onPointerDown={run('flicker')}
            onPointerUp={onFlickerEnd}
            onPointerLeave={onFlickerEnd}
            onContextMenu={(event) => event.preventDefault()}
          >
            {t.flicker} <kbd>{t.space}</kbd>
          </button>
          <ToolButton
            label={t.difference}
            shortcut="X"
            pressed={layers.difference}
            onClick={run('difference')}
          />
        </>
      )}
      <i className="gap" />
      <ToolButton
        label={t.light}
        shortcut="L"
        pressed={props.showsAdjustments || isAdjusted(layers.adjustments)}
        onClick={run('adjustments')}
      />
      <span className="zoom-controls">
        <button
          className="tool-button"
          aria-label={t.zoomOut}
          onClick={() => onCommand({ type: 'zoom', by: -1 })}
        >
          −
        </button>
        <button
          className="tool-button"
          aria-label={t.zoomIn}
          onClick={() => onCommand({ type: 'zoom', by: 1 })}
        >
          +
        </button>
        <ToolButton label={t.fit} shortcut="0" onClick={run('fit')} />
        <ToolButton label={t.actualSize} shortcut="Z" onClick={run('actualSize')} />
      </span>
      {props.showsAdjustments && (
        <AdjustmentsPanel adjustments={layers.adjustments} onChange={adjust} />
      )}
    </div>
  )
}

interface ToolButtonProps {
  label: string
  shortcut: string
  pressed?: boolean
  onClick(): void
}

function ToolButton({ label, shortcut, pressed, ...button }: ToolButtonProps) {
  return (
    <button className="tool-button" aria-pressed={pressed} {...button}>
      {label} <kbd>{shortcut}</kbd>
    </button>
  )
}

function AdjustmentsPanel({
  adjustments,
  onChange,
}: {
  adjustments: Adjustments
  onChange(change: Partial<Adjustments>): void
}) {
  const { t } = useApp()
  return (
    <div className="adjustments" role="group" aria-label={t.light}>
      {(['brightness', 'contrast'] as const).map((name) => (
        <label key={name}>
          {t[name]}
          <input
            type="range"
            min="0.2"
            max="3"
            step="0.1"
            value={adjustments[name]}
            onChange={(event) => onChange({ [name]: Number(event.target.value) })}
          />
        </label>
      ))}
      <label className="checkbox">
        <input
          type="checkbox"
          checked={adjustments.invert}
          onChange={(event) => onChange({ invert: event.target.checked })}
        />
        {t.invert}
      </label>
      <button className="button-secondary" onClick={() => onChange(noAdjustments)}>
        {t.reset}
      </button>
    </div>
  )
}
