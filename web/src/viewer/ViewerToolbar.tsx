import type { Dispatch, SetStateAction } from 'react'
import { useStation } from '../app/context.ts'
import type { Command } from '../keyboard/commands.ts'
import type { Layers } from './ImageViewer.tsx'
import type { Look } from './useViewport.ts'

interface ToolsProps {
  look: Look
  layers: Layers
  setLayers: Dispatch<SetStateAction<Layers>>
  obey(c: Command): void
  release(): void
  light: boolean
  hasHeatmap: boolean
  hasReference: boolean
}

export function Tools({
  look,
  layers,
  setLayers,
  obey,
  release,
  light,
  hasHeatmap,
  hasReference,
}: ToolsProps) {
  const { t } = useStation()
  const tool = (c: Command, name: string, key: string, pressed?: boolean, disabled = false) => (
    <button className="tool" aria-pressed={pressed} disabled={disabled} onClick={() => obey(c)}>
      {name} <kbd>{key}</kbd>
    </button>
  )
  return (
    <div
      className="tools"
      role="toolbar"
      aria-label={t.keysSee}
      onPointerUp={(e) => (e.target as HTMLElement).blur()}
    >
      {tool({ do: 'boxes' }, t.boxes, 'B', layers.boxes)}
      {hasHeatmap && tool({ do: 'heatmap' }, t.heatmap, 'H', layers.heatmap)}
      {hasHeatmap && layers.heatmap && (
        <input
          type="range"
          aria-label={t.strength}
          title={t.strength}
          min="0.1"
          max="1"
          step="0.05"
          value={layers.light.heat}
          onChange={(e) =>
            setLayers({ ...layers, light: { ...layers.light, heat: Number(e.target.value) } })
          }
        />
      )}
      <i className="gap" />
      <button
        className="tool"
        disabled={!hasReference}
        aria-pressed={layers.reference}
        onPointerDown={() => obey({ do: 'reference' })}
        onPointerUp={release}
        onPointerLeave={release}
        onContextMenu={(e) => e.preventDefault()}
      >
        {t.blink} <kbd>{t.space}</kbd>
      </button>
      {tool({ do: 'difference' }, t.difference, 'X', layers.difference, !hasReference)}
      <i className="gap" />
      {tool(
        { do: 'light' },
        t.light,
        'L',
        light ||
          layers.light.brightness !== 1 ||
          layers.light.contrast !== 1 ||
          layers.light.invert,
      )}
      <span className="zooms">
        <button className="tool" aria-label={t.wider} onClick={() => obey({ do: 'zoom', by: -1 })}>
          −
        </button>
        <button className="tool" aria-label={t.closer} onClick={() => obey({ do: 'zoom', by: 1 })}>
          +
        </button>
        {tool({ do: 'whole' }, t.whole, '0')}
        {tool({ do: 'pixels' }, t.pixels, 'Z')}
        <span className="dim percent">{`${Math.round(look.view.zoom * devicePixelRatio * 100)} %`}</span>
      </span>
      {light && <LightBox layers={layers} setLayers={setLayers} />}
    </div>
  )
}

function LightBox({ layers, setLayers }: Pick<ToolsProps, 'layers' | 'setLayers'>) {
  const { t } = useStation()
  const set = (light: Partial<Layers['light']>) =>
    setLayers((l) => ({ ...l, light: { ...l.light, ...light } }))
  const slider = (what: 'brightness' | 'contrast') => (
    <label>
      {t[what]}
      <input
        type="range"
        min="0.2"
        max="3"
        step="0.1"
        value={layers.light[what]}
        onChange={(e) => set({ [what]: Number(e.target.value) })}
      />
    </label>
  )
  return (
    <div className="lightbox" role="group" aria-label={t.light}>
      {slider('brightness')}
      {slider('contrast')}
      <label className="check">
        <input
          type="checkbox"
          checked={layers.light.invert}
          onChange={(e) => set({ invert: e.target.checked })}
        />
        {t.invert}
      </label>
      <button className="plain" onClick={() => set({ brightness: 1, contrast: 1, invert: false })}>
        {t.reset}
      </button>
    </div>
  )
}
