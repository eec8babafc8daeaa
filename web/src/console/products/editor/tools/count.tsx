// The form of a tool that counts objects.
import { useTexts } from '../../../ui/useTexts.ts'
import { ChoiceSetting, NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'

function CountSettings({ path }: ToolFormProps) {
  const { count, object, objects, noLimit, automatic } = useTexts(texts)
  const at = (key: string) => [...path, 'count', key]
  return (
    <div className="pair">
      <NumberSetting label={count.min} path={at('min')} placeholder={noLimit} />
      <NumberSetting label={count.max} path={at('max')} placeholder={noLimit} />
      <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
      <NumberSetting label={count.diameter} path={at('diameter_px')} />
      <NumberSetting label={count.minArea} path={at('min_area_px')} placeholder={automatic} />
      <NumberSetting label={count.maxArea} path={at('max_area_px')} placeholder={automatic} />
      <NumberSetting label={count.threshold} path={at('threshold')} placeholder={automatic} />
    </div>
  )
}

export default {
  name: 'count',
  Form: CountSettings,
  presets: [
    {
      name: 'count',
      title: (text) => text.newTools.count,
      settings: () => ({ count: { object: 'dark', min: 1, max: 1, diameter_px: 40 } }),
    },
  ],
} satisfies ToolKind
