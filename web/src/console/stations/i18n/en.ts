// The English texts of the Stations page.
import { byValue, count } from '../../../i18n/helpers.ts'

export const en = {
  title: 'Stations',
  summary: 'A station is a place on a line where cameras inspect parts.',
  all: 'All stations',
  none: 'No station is in use.',
  noneForEngineer: 'No station is in use. Create one, and add a camera to it.',
  line: 'Line',
  station: 'Station',
  state: 'State',
  states: {
    production: 'In production',
    setup: 'Setup mode',
    stopped: 'Stopped',
    noCamera: 'No camera',
    backlog: 'Inspecting files',
    notReady: 'Not ready',
    noProduct: 'No product',
    retired: 'Retired',
  },
  noCamera: 'No camera is connected, so no part passes.',
  causes: byValue({
    CAMERA: 'No part passes until the cameras work.',
    RECIPE: 'No part passes until the product is ready.',
    NODE: 'No part passes until this fault is fixed.',
  }),
  capacity: {
    title: 'Capacity',
    pace: 'Parts a minute',
    now: 'Parts a minute now',
    most: (nodes: number): string =>
      nodes > 1 ? `Possible on ${nodes} computers` : 'Possible on this computer',
    mostOn: (node: string) => `Possible on ${node}`,
    dependsOn: (nodes: string[]) =>
      `The camera’s computer alone is too slow, so this station depends on ${nodes.join(', ')}.`,
    limitingLink: (node: string, rate: string) =>
      `The network connection to ${node} carries about ${rate} Mbit/s, which limits this station.`,
    budgetUsed: 'Time budget used',
    load: 'Load of all stations',
    about: (most: string) => `about ${most}`,
    ofAbout: (now: string, most: string) => `${now} of about ${most}`,
    shareOf: (share: string, budget: string) => `${share} of ${budget}`,
    measuring: 'Needs 30 images',
    none: 'No safe rate',
    nearLimit: 'Near the limit',
    late: 'Late',
    isNearLimit: 'Answers may soon come too late.',
    isLate: 'Some images were not inspected in time, so their parts did not pass.',
    remedies:
      'Use a smaller model or fewer checks, give the product a longer time budget, or add another computer.',
    optimize: 'Make an uploaded model faster',
    basis: (images: number, late: number) =>
      `Based on ${count(images, 'recent image')}, with ${late} late.`,
    meaning:
      'The possible rate is an estimate for 99 % in time, if parts come evenly and the other stations keep their pace.',
  },
  create: {
    title: 'New station',
    action: 'Create station',
    lineHint: 'For example line-1.',
    stationHint: 'For example final-check. The PLC and the MES use both names.',
    startsInSetup:
      'It starts in setup mode. You can aim its cameras and create a product before any part counts.',
  },
  retire: {
    title: (name: string) => `Retire ${name}?`,
    action: 'Retire station',
    effect:
      'The station leaves the list, and its job order and its alarms end. Its results stay, and its defects and holds still stop their parts. ' +
      'If an image arrives under its name, it comes back, in production.',
    inUse: 'Remove the station’s cameras and its PLC connection first.',
    list: 'Retired stations',
    when: 'Retired',
    findings:
      'This station is retired. Its defects and holds stop their parts until a person decides them, or until a repaired part passes as the same product at another station.',
    results: 'Show its results',
    undo: 'Use again',
  },
  setup: {
    title: (name: string) => `Switch ${name} to setup mode?`,
    action: 'Switch to setup',
    effect:
      'No part will pass this station. The PLC is told NG, and the interlock also refuses the parts that have passed before. ' +
      'Stop the line first.',
    since: (time: string, by: string, reason: string) =>
      `since ${time}, by ${by}${reason && `: ${reason}`}`,
  },
  live: {
    title: (name: string) => `Go live at ${name}?`,
    action: 'Go live',
    effect: 'From now on each image is a part. Good parts pass, and all count in the yield.',
    since: (time: string, by: string, reason: string) => `live since ${time}, by ${by}: ${reason}`,
    notYet: 'Good parts cannot pass yet.',
    noCamera: 'No camera is connected.',
    noRecipe: 'The station has no product.',
  },
  job: {
    title: 'Product and lot',
    change: 'Set product and lot',
    save: 'Save',
    recipe: 'Product',
    noRecipe: 'None',
    end: 'None: end the job order',
    teachFirst: 'There is no product yet. Create one on the Products page.',
    lot: 'Lot',
    expiry: 'Expiry',
    workOrder: 'Work order',
    expected: 'Planned parts',
    setBy: 'Set by',
    conflict: (by: string, product: string, lot: string) =>
      `Not saved: ${by} has meanwhile set the product ${product} and the lot ${lot}. ` +
      'The form now shows that order with your changes. Check it, and save again.',
    fieldsEnd: (names: string) => `These fields end with the present job order: ${names}.`,
    inProduction:
      'The station is in production. This applies from its next image, until you or the MES change it.',
  },
  cameras: {
    title: 'Cameras',
    others:
      'These cameras send images through a program of their own, so they have no live image here.',
    othersLabel: 'Cameras without an agent',
    name: 'Camera',
    state: 'State',
    connected: 'Connected',
    fault: 'Fault',
    view: 'View',
    computer: 'Computer',
  },
  frames: {
    title: 'Setup images',
    none: 'No image has arrived yet.',
    kept: (n: number, hours: number) =>
      `Setup images are not reviewed, counted or delivered. The last ${n} images of each camera are kept for ${hours} hours.`,
    verdicts: 'Each shows the verdict that it would get in production.',
    teach: 'New product',
    image: 'The setup image',
  },
  checks: {
    title: 'Challenges',
    stopped: 'A challenge has stopped this station.',
    remedy:
      'Check the lens, the light and the product’s settings. Then run all challenge parts again, which ends the stop.',
    suspect: (from: string, to: string) =>
      `The parts from ${from} to ${to} may have been judged wrongly.`,
    suspectRemedy: 'They are refused until an engineer holds or frees them.',
    hold: {
      title: 'Hold the suspect parts',
      action: 'Hold',
      effect: 'The parts enter the review queue. Each stays refused until an operator decides it.',
    },
    free: {
      title: 'Free the suspect parts',
      action: 'Free',
      effect:
        'Do this only if the station has judged them correctly, as when a challenge part was dusty. ' +
        'The audit log marks it as an override.',
    },
    notInSetup: 'Challenge parts prove nothing in setup mode. Run them after going live.',
    check: 'Challenge',
    phases: byValue({ good: 'Good', due: 'Due', overdue: 'Overdue', failed: 'Failed' }),
    lastGood: 'Last good challenge',
    awaited: 'Challenge parts to run',
    resume: 'Resume without a challenge',
    resumeAction: 'Resume',
    override:
      'Do this only if a challenge part is lost or damaged. The audit log marks it as an override. ' +
      'Suspect parts, and those that were inspected during the stop, stay refused.',
  },
  io: {
    title: 'I/O module',
    none: 'A station without a PLC can use a Modbus TCP I/O module: a pedal starts the inspection, and lamps show Ready, OK and NG.',
    add: 'Connect an I/O module',
    change: 'Change module',
    remove: 'Remove module',
    save: 'Save',
    effect:
      'From now on, a part can pass this station only if the start input has started its inspection.',
    removeEffect: 'All outputs go off, and the start input no longer starts an inspection.',
    needsSetup: 'An I/O module can be connected, changed and tested only in setup mode.',
    connected: 'Connected',
    disconnected: 'Not connected',
    address: 'Address of the module',
    addressHint: 'For example 10.0.0.30:502.',
    unit: 'Unit id',
    numbering:
      'Inputs and coils are counted from 0. A manual’s input 10001 or coil 00001 is number 0 here.',
    startInput: 'Start input',
    readyOutput: 'Ready output',
    okOutput: 'OK output',
    ngOutput: 'NG output',
    triggerOutput: 'Camera trigger output',
    triggerHint: 'Leave empty for a software trigger, which webcams and IP cameras have too.',
    partChange: 'Fastest part change, ms',
    pulse: 'OK pulse, ms',
    debounce: 'Debounce, ms',
    timeout: 'Timeout for a verdict, ms',
    watchdogTestOutput: 'Watchdog test output',
    watchdogTestHint:
      'Goes on briefly at each new connection. Name a spare coil, or the NG output if it only drives a lamp.',
    noWatchdogTest:
      'Some modules forget their watchdog in a power cut. To let the node notice that, press Change module and enter a watchdog test output.',
    watchdogReset: 'Watchdog reset',
    watchdogResetHint:
      'Only if the module’s manual requires it. For example: register 0x1003=1, register 0x1003=2',
    input: (n: number) => `Input ${n}`,
    coil: (n: number) => `Coil ${n}`,
    starts: (n: number) => `Presses seen: ${n}`,
    on: 'On',
    off: 'Off',
    test: 'Wiring test.',
    testHint:
      'Empty the fixture first, because these buttons switch the real outputs, including OK. Then press the pedal, and try each lamp.',
    switchOn: 'Switch on for 1 s',
    watchdog: 'Watchdog',
    measure: 'Measure',
    notMeasured: 'Not measured',
    watchdogHint: 'Switches OK off if the node fails',
    measuring:
      'Measuring the watchdog. The OK lamp goes on several times: check that it is dark at the end.',
    needsWatchdog: 'The station is not ready until the watchdog has been measured.',
    longestOk: (total: number, change: number) =>
      `If the node fails, OK lasts at most ${total} ms (pulse plus watchdog). A part change takes at least ${change} ms.`,
    tooSlow:
      'The next part could get this OK, so the station is not ready. Shorten the pulse or the watchdog time.',
    ngReason: 'Reason for NG:',
  },
  plc: {
    title: 'PLC handshake',
    column: 'PLC',
    announces: 'Announces parts',
    none: 'No PLC announces this station’s parts.',
    steps:
      'The PLC announces a part, the station is armed, the image arrives, and the PLC gets its answer.',
    stepsInSetup:
      'You can try the handshake in setup mode. The answer is always NG, and nothing is recorded.',
    address: 'Controller',
    lastWrite: 'Last write',
    ago: (age: string) => `${age} ago`,
    ready: 'Ready signal',
    on: 'On',
    off: 'Off',
    holder: 'Served by node',
    heartbeatStopped: 'The PLC’s heartbeat has stopped. Check that it runs and is connected.',
    selection: 'Selected by the PLC',
    selectionReady: 'Ready',
    defect: (code: string, value: number) => `Worst defect: ${code} (register value ${value})`,
    tools: (mask: number) => `Register of the failed checks: ${mask}`,
    readSerial: (serial: string) => `Read from the image: ${serial}`,
    value: (position: number, name: string, reading: string) =>
      `Value ${position} (${name}): ${reading}`,
    invalid: 'invalid',
    requests: 'The last requests',
    noRequest: 'No part has been announced yet.',
    requested: 'Announced',
    number: 'Number',
    serial: 'Serial',
    armed: 'Armed after',
    image: 'Image after',
    answer: 'Answer',
    notArmedYet: 'Not armed yet',
    noImageYet: 'Waits for the image',
    judging: 'Being inspected',
    workedInSetup: 'The handshake worked. No part passes in setup mode.',
  },
  adapter: {
    states: {
      ADAPTER_STATE_UNSPECIFIED: 'No adapter is reporting',
      ADAPTER_STATE_FAILED: 'The adapter cannot open this address',
      ADAPTER_STATE_LISTENING: 'Waiting for the PLC',
      ADAPTER_STATE_IDLE: 'Connected, but the PLC is not in run mode',
      ADAPTER_STATE_RUNNING: 'Connected and running',
    },
    install:
      'Install the package assay-enip on the machine with this address, give it a key, and start it.',
    connection: (plc: string, rpi: number, timeouts: number) =>
      `PLC ${plc} · RPI ${rpi} ms · Timeouts: ${timeouts}`,
    module: 'In the PLC, add a Generic Ethernet Module with these values:',
    assembly: (instance: number, size: number) => `Instance ${instance}, size ${size}`,
    checked: 'Checked',
  },
  ports: {
    title: 'PLC connection',
    add: 'Connect a PLC',
    change: 'Change port',
    remove: 'Close port',
    open: 'Open port',
    protocol: 'Protocol',
    protocols: byValue({
      modbus: 'Modbus TCP',
      'ethernet-ip': 'EtherNet/IP',
      text: 'Text over TCP',
    }),
    node: 'Node',
    listen: 'Listen on',
    adapterHint: 'The IP address of the machine that runs assay-enip, for example 10.0.0.5.',
    adapterUnitHint: 'Keep 0, unless several stations share this address.',
    allowed: (allowed: string) => `for ${allowed}`,
    listenHint: 'The node’s IP address and a port. 0.0.0.0 stands for all its addresses.',
    unit: 'Unit id',
    allow: 'Addresses of the PLC',
    allowHint: 'Only these may connect, because the protocol has no login. For example 10.0.0.20.',
    lowByteFirst: 'Strings have their first character in the low byte',
    stringType: 'Type of the PLC’s strings',
    stringTypes: {
      plain: 'Characters that end with a NUL',
      s7: 'Siemens STRING, with two length bytes',
      logix: 'Rockwell Logix STRING, with four length bytes',
    },
    served: (node: string, allowed: string) => `on node ${node}, for ${allowed}`,
    fromFile: 'This is set in the node’s configuration file.',
    needsSetup: 'Switch the station to setup mode first.',
    effect: 'From now on, only the parts that the PLC announces can pass this station.',
    removeEffect: 'The PLC loses its connection to this station.',
  },
}
