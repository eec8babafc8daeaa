// The English texts of calibration and studies.
import { byValue } from '../../../i18n/helpers.ts'

export const en = {
  camera: 'Camera',
  latestImage: 'The latest image',
  noImage: 'There is no image yet. Trigger the camera.',
  calibration: {
    title: 'Calibration',
    none: 'To measure in millimetres, calibrate the camera. A telecentric lens needs only a scale, which you type in the product’s check.',
    calibrate: 'Calibrate a camera',
    version: 'Version',
    active: 'In use',
    removed: 'Removed',
    sensor: 'Camera crop',
    scale: 'Scale',
    error: 'Error',
    made: 'Made',
    remove: 'Remove',
    removeOf: (camera: string) => `Remove the calibration of ${camera}`,
    voids: 'The products that use this calibration stop passing until a known part confirms them.',
    adds: (name: string) =>
      `This adds the calibration ${name}, and changes no product that is already ` +
      'measured here. To use it, enter its name on the tab General of the product’s editor.',
    name: 'Name',
    nameHint: 'Give each height of product its own calibration.',
    steps: [
      'Print a grid that shows at least 12 dots across the image, or use a chessboard of at least 8 × 8 squares. Check both of its lengths with a calliper.',
      'Glue it to a flat plate. Lay it at the height of the edges that you measure.',
      'Let it fill the image, and trigger the camera.',
    ],
    pitch: 'Dot pitch or side of a square, mm',
    download: 'Grid as PDF',
    check: 'Check this image',
    save: 'Save the calibration',
    dots: (count: number) => `${count} dots`,
    corners: (count: number) => `${count} chessboard corners`,
    innerOutliers: (count: number) =>
      `The target does not fit at the places that are circled in red (${count}). Clean it there, glue it to a flat plate, and take a new image.`,
    rimOutliers: (count: number) =>
      `The points at the rim that are circled in red (${count}) do not fit, so the calibrated area leaves them out.`,
    fits: (points: string, error: string, worst: string) =>
      `${points} found. Calibration error: ${error} px, at worst ${worst} px.`,
    fieldOfView: (width: string, height: string) =>
      `The camera sees about ${width} × ${height} mm. If not, the pitch is wrong. Gauges measure only within the outline.`,
  },
  knownPart: {
    autoBrightness: (camera: string) =>
      `Camera ${camera} adjusts its exposure or gain automatically, so a measuring check may pass a bad part. Give the product an exposure time and a gain in the editor’s tab Camera.`,
    title: 'Confirm with a known part',
    subject: (recipe: string, camera: string, tools: string) =>
      `Product ${recipe} at camera ${camera}: ${tools}`,
    causes: byValue({
      other_camera: 'The scale, colour or grey levels were set with another camera.',
      from_file: 'The scale, colour or grey levels were taken from an image file.',
      camera_replaced: 'The camera reports another serial number than before.',
      camera_moved: 'A new calibration has shown that the camera has moved.',
      error_too_large:
        'The camera has measured its known part with a larger error than the present tolerance allows. Adjust or calibrate the camera first.',
      edited: 'The scale, colour or grey levels were edited, and several cameras use them.',
      imported: 'The product was imported, so it was set with another camera.',
      settings_changed: 'The product’s exposure, gain or user set has changed.',
      optics_changed: 'The camera’s calibration or crop has changed.',
      restored: 'A backup was restored, and the camera may have moved since that backup.',
      no_calibration:
        'The camera lacks the calibration that the product names. Calibrate it under that name.',
      upgrade: 'The upgrade has bound the product to this camera without a known part.',
    }),
    stopped: 'No part passes for now.',
    askEngineer: 'Ask an engineer to confirm the camera.',
    instruction:
      'Place a good part that was checked elsewhere, and trigger the camera. Confirm when the image shows that part.',
    measureWidth:
      'Before that, lay a ruler at the height of the part, and read how many millimetres the image shows from left to right.',
    readPixels:
      'For a size in px, type what the same part reads at a confirmed camera, or in an image from the camera that took the template.',
    imageWidth: 'width of the image',
    trueValue: (name: string, unit: string) => `True ${name}${unit && `, ${unit}`}`,
    confirm: 'Confirm with this part',
    confirmed: 'The known part measures as it should, so the camera is confirmed.',
  },
  study: {
    title: 'Gauge studies',
    none: 'A study proves that this station measures or judges reliably.',
    create: 'New study',
    begin: 'Begin the study',
    kind: 'Kind',
    kinds: byValue({
      STUDY_KIND_TYPE1: 'Type 1 study',
      STUDY_KIND_GRR: 'Gauge R&R',
      STUDY_KIND_ATTRIBUTE: 'Attribute agreement',
    }),
    kindHints: byValue({
      STUDY_KIND_TYPE1: 'One part of known size, placed again and again. It gives Cg and Cgk.',
      STUDY_KIND_GRR:
        'Number parts that cover the spread of production. Each appraiser places each.',
      STUDY_KIND_ATTRIBUTE:
        'For pass or fail. Number the known good parts first, then the bad ones.',
    }),
    subject: 'Characteristic',
    wholeImage: 'whole image',
    nothingMeasured:
      'The latest image has no such value. Set the product, place a part, and trigger the camera.',
    reference: 'True value',
    parts: 'Parts',
    part: 'Part',
    goodParts: 'Good parts',
    trials: 'Trials',
    appraiser: 'Appraiser',
    appraisersHint:
      'Usually three, with commas between them. Name one if a machine places the parts.',
    begun: 'Begun',
    result: 'Result',
    backTo: (station: string) => `Back to ${station}`,
    taken: (taken: number, all: number) => `${taken} of ${all} samples`,
    sample: (next: number, all: number) => `Sample ${next} of ${all}`,
    placeAgain: 'Take the part out, and place it again.',
    place: (who: string, part: number) => `${who}: place part ${part}.`,
    waiting: 'Waiting for a new image in setup mode.',
    record: 'Record this image',
    withdraw: 'Withdraw the last sample',
    withdrawn: 'Withdrawn samples',
    conditions: 'Conditions',
    uncalibrated: 'None',
    time: 'Measured',
    id: 'Study and author',
    samples: 'Samples',
    ratings: byValue({
      STUDY_RATING_UNSPECIFIED: 'Not rated',
      STUDY_RATING_ACCEPTABLE: 'Acceptable',
      STUDY_RATING_MARGINAL: 'Marginal',
      STUDY_RATING_UNACCEPTABLE: 'Not acceptable',
    }),
    noSpread:
      'All repeats gave the same value. Check that the part was really placed anew each time.',
    conclusion: 'Conclusion',
    conclusions: byValue({
      STUDY_RATING_UNSPECIFIED: 'This study proves nothing. Repeat it.',
      STUDY_RATING_ACCEPTABLE: 'This station is fit for this check.',
      STUDY_RATING_MARGINAL: 'Use this station for this check only if your customer agrees.',
      STUDY_RATING_UNACCEPTABLE: 'This station is not fit for this check.',
    }),
    shareOfTolerance: (share: string) =>
      `Its own scatter takes ${share} of the tolerance, and should take at most 10 %.`,
    shareOfTotal: (share: string) =>
      `Its own scatter is ${share} of the total variation, and should be at most 10 %.`,
    remedies: {
      categories:
        'However, it tells these parts apart too poorly. Check that it sees the part, and that the parts cover the spread of production.',
      repeatability:
        'Most of it comes from repeats by the same person, so improve the fixture, the light or the focus.',
      reproducibility:
        'Most of it comes from differences between the appraisers, so agree on one way to place the part.',
    },
    charts: {
      title: 'Charts',
      components: 'Components of variation',
      source: 'Source',
      ofVariance: 'Of variance',
      ofTotal: 'Of total variation',
      ofTolerance: 'Of tolerance',
      gauge: 'Gauge R&R',
      repeatability: 'Repeatability',
      reproducibility: 'Reproducibility',
      parts: 'Part to part',
      byPart: 'Values by part',
      byAppraiser: 'Values by appraiser',
      ranges: 'Range chart: all points should lie within the limits',
      deviations: 'Standard deviation chart: all points should lie within the limits',
      means: 'Average chart: most points should lie outside the limits',
      interaction: 'Interaction of part and appraiser: the lines should coincide',
    },
    runChart: 'The samples in their order, with the true value ± 10 % of the tolerance',
    criteria: byValue({
      STUDY_KIND_TYPE1:
        'Cg and Cgk must be at least 1.33. They compare 20 % of the tolerance with 6 standard deviations.',
      STUDY_KIND_GRR:
        'By ANOVA, as standard deviations; an interaction with p above 0.25 is pooled. GRR must be at most 10 % of the tolerance, ' +
        'or without one of the total variation, with at least 5 distinct categories. Up to 30 % with at least 2 categories is marginal.',
      STUDY_KIND_ATTRIBUTE:
        'Only Pass accepts a part. The limits are: misses up to 2 %, false alarms up ' +
        'to 5 %, effectiveness from 90 %. The marginal limits are 5 %, 10 % and 80 %.',
    }),
    figures: {
      cg: 'Cg',
      cgk: 'Cgk',
      mean: 'Mean',
      bias: 'Bias',
      sd: 'Standard deviation',
      grr_of_tolerance: 'GRR of the tolerance',
      grr_of_total: 'GRR of the total variation',
      ndc: 'Distinct categories',
      ev: 'Repeatability, EV',
      av: 'Reproducibility, AV',
      interaction: 'Interaction',
      interaction_p: 'p of the interaction',
      grr: 'GRR',
      pv: 'Part variation, PV',
      tv: 'Total variation, TV',
      miss_rate: 'Miss rate',
      false_alarm_rate: 'False alarm rate',
      kappa: 'Kappa',
      effectiveness: 'Effectiveness',
      missed_parts_limit: 'Bad parts missed, upper 95 % limit',
    },
  },
}
