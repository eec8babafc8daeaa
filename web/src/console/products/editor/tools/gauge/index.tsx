// The form of a tool that measures a dimension.
import { isOutside } from '../../../../../details/values.ts'
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { AdvancedCalipers, CaliperSettings, isRound, ringOf } from './Calipers.tsx'
import { features } from './Features.tsx'
import { greyPaths } from './GaugeAppearance.tsx'
import { setLimit } from './GaugeLimits.tsx'
import { inspects } from './measures.ts'
import type { Recipe } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { valueAt } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { texts } from './i18n/index.ts'

/** The panel has no room for a bar of every value, so these values get one only when they fail. */
const localSizes = [
  'smallest_two_point',
  'largest_two_point',
  'lowest_crest',
  'highest_crest',
  'pitch',
  'crests',
]

/** The settings of one feature among which the labelled images may choose. */
const searchKeys = [
  'object',
  'caliper.channel',
  'caliper.pick',
  'caliper.min_contrast',
  'caliper.smoothing_px',
]

/** A gauge of version 0.4 without calipers has no form, because an edit would revive its old readings. */
const unlessOutdated = (Current: ToolKind['Form']) =>
  function Form(props: ToolFormProps) {
    const { outdated } = useTexts(texts)
    const hasCalipers = valueAt(useEditing().recipe, [...props.path, 'gauge', 'caliper'])
    return hasCalipers ? <Current {...props} /> : <Note tone="warning">{outdated}</Note>
  }

export default {
  name: 'gauge',
  margin: 0.1,
  Form: unlessOutdated(CaliperSettings),
  ringOf,
  outlines: (gauge) => (isRound(gauge) ? ['circle', 'polygon'] : ['polygon']),
  notVerified: (gauge, language) => (inspects(gauge) ? undefined : texts[language].noBurrs),
  boxes: (language) =>
    features.map((key, i) => ({ path: [key, 'box'], label: texts[language].box(i + 1) })),
  Advanced: unlessOutdated(AdvancedCalipers),
  hasConstants: true,
  proposed: [
    'nominal',
    'tolerance',
    'max_deviation',
    'thread',
    ...greyPaths.map((it) => it.join('.')),
    ...searchKeys.flatMap((key) => [key, ...features.map((it) => `${it}.${key}`)]),
  ],
  faults: ({ gauge }) => {
    // Only a level, which is searched for upwards or downwards, can have a full or an empty box.
    const { measure, direction_deg: degrees } = gauge as Recipe
    const isUpright = Math.abs(Math.sin((Number(degrees) * Math.PI) / 180)) > Math.SQRT1_2
    const ofLevel = measure === 'position' && isUpright ? (['full', 'empty'] as const) : []
    return ['too_low', 'too_high', ...ofLevel, 'not_found']
  },
  values: ({ values }, tool) => {
    const hidden = inspects(tool.gauge as Recipe) ? [...localSizes, 'agreement'] : localSizes
    return values.filter((it) => !hidden.includes(it.name) || isOutside(it))
  },
  setLimit,
  texts,
  checks: [
    {
      name: 'level',
      card: 'size',
      order: 30,
      picture: {
        part: 'M32,30h32v22h-32z',
        ink: 'M42,4v8l-10,10v30h32v-30l-10,-10v-8',
        found: 'M24,30h48M48,14v12M44,22l4,4l4,-4',
      },
    },
    {
      name: 'edge',
      card: 'size',
      order: 31,
      picture: {
        part: 'M46,10h36v36h-36z',
        found: 'M46,4v48M24,28h16M36,24l4,4l-4,4',
      },
    },
    {
      name: 'circle',
      card: 'size',
      order: 32,
      isRound: true,
      picture: {
        part: disc(48, 28, 25),
        found: `${disc(48, 28, 15)}M18,28h11M25,24l4,4l-4,4M78,28h-11M71,24l-4,4l4,4`,
      },
    },
    {
      name: 'dimension',
      card: 'size',
      order: 33,
      mayBeRound: true,
      picture: {
        part: disc(48, 28, 23) + disc(48, 28, 12),
        found: 'M25,16v24M71,16v24M26,28h44M31,24l-5,4l5,4M65,24l5,4l-5,4',
      },
    },
  ],
} satisfies ToolKind
