// The form of a tool that checks the mean grey value.
import { useTexts } from '../../../ui/useTexts.ts'
import { NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'

function BrightnessSettings({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const at = (key: string) => ({ path: [...path, 'brightness', key], keep: path.length + 1 })
  return (
    <div className="pair">
      <NumberSetting label={text.minMean} {...at('min')} placeholder={text.noLimit} />
      <NumberSetting label={text.maxMean} {...at('max')} placeholder={text.noLimit} />
    </div>
  )
}

export default {
  name: 'brightness',
  Form: BrightnessSettings,
  presets: [
    {
      name: 'brightness',
      title: (_, t) => t.brightness,
      settings: () => ({ brightness: { min: 100, max: 150 } }),
    },
  ],
} satisfies ToolKind
