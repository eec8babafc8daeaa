// node-opcua for clients.py. Each line of standard input is [id, command, arguments], and gets one line as its answer.
// Notifications have no id. NODE_PATH names the folder with the library.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'

const ua = createRequire(import.meta.url)('node-opcua-client')
const { Value, EventNotifier } = ua.AttributeIds
let client, session, station

const send = (message) => process.stdout.write(JSON.stringify(message) + '\n')
const at = (path) => `${station}/${path}`
const variant = (value) => ({ dataType: typeof value === 'string' ? 'String' : 'UInt16', value })
const plain = ({ value }) => (ArrayBuffer.isView(value) ? [...value] : value)

function check(status) {
  if (!status.isGood()) throw new Error(status.name)
}

async function monitor(subscription, item, parameters, listener) {
  const monitored = ua.ClientMonitoredItem.create(
    subscription,
    item,
    { samplingInterval: 0, queueSize: 100, ...parameters },
    ua.TimestampsToReturn.Neither,
  )
  monitored.on('changed', listener)
  await new Promise((resolve, reject) => monitored.on('initialized', resolve).on('err', reject))
}

const newSubscription = () =>
  session.createSubscription2({
    requestedPublishingInterval: 5,
    requestedMaxKeepAliveCount: 1000,
    requestedLifetimeCount: 10000,
    publishingEnabled: true,
  })

const commands = {
  async connect(url, object, applicationUri, certificateFile, privateKeyFile) {
    await client?.disconnect().catch(() => {})
    station = object
    client = ua.OPCUAClient.create({
      applicationUri,
      certificateFile,
      privateKeyFile,
      securityMode: ua.MessageSecurityMode.SignAndEncrypt,
      securityPolicy: ua.SecurityPolicy.Aes256_Sha256_RsaPss,
      connectionStrategy: { maxRetry: 0 },
      endpointMustExist: false,
    })
    await client.connect(url)
  },

  async logIn(userName, password) {
    session = await client.createSession({ type: ua.UserTokenType.UserName, userName, password })
  },

  async call(method, ...values) {
    const inputArguments = values.map(variant)
    const result = await session.call({ objectId: station, methodId: at(method), inputArguments })
    check(result.statusCode)
    return result.outputArguments.map(plain)
  },

  async read(...paths) {
    const values = await session.read(
      paths.map((path) => ({ nodeId: at(path), attributeId: Value })),
    )
    values.forEach((value) => check(value.statusCode))
    return values.map((value) => plain(value.value))
  },

  async write(values) {
    const items = Object.entries(values).map(([path, value]) => ({
      nodeId: at(path),
      attributeId: Value,
      value: { value: variant(value) },
    }))
    const statuses = await session.write(items)
    statuses.forEach(check)
  },

  // The session has no function for this service.
  async remove(path) {
    const { DeleteNodesRequest } = createRequire(import.meta.url)('node-opcua-types')
    const nodesToDelete = [{ nodeId: at(path), deleteTargetReferences: true }]
    const response = await new Promise((resolve, reject) =>
      session.performMessageTransaction(
        new DeleteNodesRequest({ nodesToDelete }),
        (error, answer) => (error ? reject(error) : resolve(answer)),
      ),
    )
    response.results.forEach(check)
  },

  async subscribe(paths, fields) {
    const subscription = await newSubscription()
    for (const path of paths) {
      await monitor(subscription, { nodeId: at(path), attributeId: Value }, {}, (text) => {
        if (text.statusCode.isGood()) send({ kind: 'text', value: plain(text.value) })
      })
    }
    const filter = ua.constructEventFilter(
      fields.map((name) => `2:${name}`),
      ua.ofType('ns=2;s=ResultEventType'),
    )
    await monitor(
      subscription,
      { nodeId: station, attributeId: EventNotifier },
      { filter },
      (values) => send({ kind: 'event', value: values.map(plain) }),
    )
  },

  // OPC 40100-1. The library learns the structures from the server.
  async subscribeVision() {
    const filter = ua.constructEventFilter(
      ['3:ResultId', '3:PartId', '3:ResultContent'],
      ua.ofType('ns=3;i=1024'),
    )
    const item = { nodeId: at('VisionSystem'), attributeId: EventNotifier }
    await monitor(await newSubscription(), item, { filter }, (values) => {
      const [result, part, content] = values.map(plain)
      send({ kind: 'ResultReady', value: [result?.id, part?.id, content?.map(plain)] })
    })
  },
}

for await (const line of createInterface({ input: process.stdin })) {
  const [id, command, values] = JSON.parse(line)
  commands[command](...values).then(
    (value) => send({ id, value }),
    (error) => send({ id, error: String(error?.message ?? error) }),
  )
}
await client?.disconnect().catch(() => {})
process.exit()
