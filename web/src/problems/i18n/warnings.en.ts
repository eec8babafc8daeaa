import type { Params, Sentences } from './sentences.ts'

const lightChanges = (p: Params) =>
  ['darker', 'brighter', 'cooler', 'warmer']
    .filter((way) => way in p)
    .map((way) => `${p[way]} % ${way}`)
    .join(' and ') || 'lit otherwise'

export const warnings = {
  // The node as a whole
  NO_RECIPE_YET: 'There is no product yet. Create one to begin inspecting.',
  RECIPES_BEING_READ: 'The node is reading its products. Wait a moment.',
  NODE_STOPPING: 'The node is shutting down.',
  DATA_UNREADABLE:
    'The node cannot read its data. Check the disk and the permissions of the data folder.',
  DATA_DISK_FULL: 'The disk is full, so nothing is recorded and no part passes. Free some space.',
  IMAGES_NOT_KEPT: (p: Params) =>
    `No images are kept, because only ${p.free} of the disk is free. Free some space.`,
  OPEN_IMAGES_EVICTED:
    'Images that awaited review were deleted in the last hour for lack of space. Give the images more space, or keep them for fewer days.',
  BUCKET_FAILING:
    'Images do not reach the bucket. Check the connection to the bucket, and its credentials.',
  CLOCK_IN_DOUBT:
    'The clock may be wrong, so nothing is deleted for its age. Check the date. If the date is right, this warning ends within an hour.',
  MEMORY_OVER_LIMIT: (p: Params) =>
    `The products in use need more memory than the limit of ${p.limit}. Raise the limit, or end the job orders of idle stations.`,
  RECIPES_WITHOUT_STANDBY: (p: Params) =>
    `No second node has loaded ${p.names}. After a failover, these products must be loaded first, and no part passes meanwhile. Give another node more memory.`,
  DEVICE_NOT_READY: (p: Params) =>
    `The device ${p.device} is out of service, so inspections may be slower. Check the device and its driver.`,
  STATUS_INCOMPLETE:
    'The node could not read all of its state, so a warning may be missing here. Check the database.',
  WARNINGS_HIDDEN: (p: Params) =>
    `Further warnings: ${p.count}. Only a user with access to all lines can read them.`,
  ALARMS_DELAYED:
    'Alarms are delayed, because the node cannot evaluate their rules. Check the database.',
  CONSUMER_FAILING: (p: Params) =>
    `Sending to ${p.name} has failed since ${p.since}. The results wait, and none is lost.`,
  CONSUMER_UNUSABLE: (p: Params) =>
    `This node cannot send to ${p.name}. Check the connection and the settings of that consumer.`,
  CONSUMER_REFUSES_PARTS: (p: Params) =>
    `The consumer ${p.name} refuses the results of some parts (${p.count}). The node keeps trying.`,

  // Backups
  BACKUP_DAMAGED:
    'The last backup found damaged files, or could not find some. Check the disk, and keep your older backups.',
  BACKUP_WITHOUT_ROOM:
    'The last backup failed for lack of disk space. Free some space, and make another.',
  TAKEOVER_LIMITS_ACCESS:
    'This node was restored from a backup, so users and keys may only read and inspect. An admin must confirm the takeover first.',
  TAKEOVER_PENDING:
    'This node was restored from a backup, and connects to no device or consumer yet. Stop the old node, then confirm at the top of this page.',
  STORE_RESTORED: (p: Params) =>
    `The results were restored from a backup at ${p.at}, so no earlier part passes. Inspect those parts again.`,
  RESTORED_CAMERAS_WITHOUT_AGENT:
    'The backup’s cameras are not running, because this node has no camera agent. Start the node with `assayd --cameras FOLDER`.',
  RESTORED_CAMERAS_NOT_INSTALLED: (p: Params) =>
    `The backup’s cameras could not be installed. They are listed in \`${p.file}\`. Add those that you need, then delete that file.`,

  // Settings
  SETTINGS_UNREADABLE: (p: Params) =>
    `This node cannot read the plant’s settings in the section \`${p.section}\`. Upgrade the node, or correct the settings.`,
  SETTINGS_FILE_FAULTY:
    'The node’s configuration file has an error, and the node could not start with it. Correct the file before the next restart.',
  SETTINGS_NEED_RESTART:
    'The node’s configuration file has changed. Restart the node to use the new values.',
  SETTINGS_EDIT_WAITS: (p: Params) =>
    `The edit of the section \`${p.section}\` in the configuration file is not in effect yet. The node keeps trying.`,
  SETTINGS_EDIT_UNUSED: (p: Params) =>
    `The section \`${p.section}\` of the configuration file is not used, because the plant has other settings. Remove the section, or bring it up to date.`,
  RETENTION_UNCONFIRMED: (p: Params) =>
    `The node’s configuration file would delete ${'results' in p ? `about ${p.results} results and ${p.images} images` : 'history'} ` +
    `for good, so the node keeps results and images for as long as before. Undo the edit, or let an admin confirm it with \`${p.command}\`.`,
  TIME_ZONE_MISSING:
    'The plant has no time zone, so printed dates and shifts could change on another PC. Set `stats.time_zone` in the configuration file.',
  CONFIGURATION_COPY_INCOMPLETE:
    'The node could not save its own copy of the plant’s configuration. Check its disk.',
  REVISION_REPLACED: (p: Params) =>
    `The database has lost a change that ${p.author} made to ${p.name}. Check whether the change must be repeated.`,
  REVISION_LOST:
    'The database has lost a change that this node cannot supply. Start the other nodes, or make the change again.',

  // Keys and certificates
  KEY_EXPIRES: (p: Params) =>
    `The key of ${p.name} is valid only until ${p.until}. Make a new key, and revoke the old one.`,
  CLIENT_CERTIFICATE_EXPIRES: (p: Params) =>
    `The certificate of ${p.name} is valid only until ${p.until}. Issue a new one with \`assay certs issue\`.`,
  NODE_CERTIFICATE_EXPIRES: (p: Params) =>
    `A certificate of this node is valid only until ${p.until}. Renew it, or check the automatic renewal.`,
  OPCUA_CERTIFICATE_EXPIRES:
    'The certificate of an OPC UA client expires soon or has expired. Renew it at the client, and trust the new one.',
  CERTIFICATE_NOT_LOADED: (p: Params) =>
    `The node cannot use its new certificate files. Correct them before the old certificate expires at ${p.until}.`,
  CERTIFICATE_WITHOUT_CA:
    'The node’s certificate lacks that of its issuer, so every renewal locks the clients out. Append the issuer’s certificate to the file.',
  CERTIFICATE_WITHOUT_HOST:
    'The node’s certificate names no host, so clients refuse it. Have one made for the names and addresses of this node.',
  TLS_12_ALLOWED:
    'The node allows TLS 1.2, which sends certificates unencrypted. Require TLS 1.3 once every client supports it.',
  PRIVATE_KEY_READABLE: (p: Params) =>
    `Every user of the node’s PC can read a private key. Protect it with \`chmod 600 ${p.file}\`.`,

  // The cluster
  JOIN_ADDRESS_SILENT: (p: Params) =>
    `No node can be joined at ${p.address}. Start that node, or check the address, the cluster’s name and its keys.`,
  JOIN_NODE_SILENT: (p: Params) =>
    `Node ${p.node} cannot be reached at ${p.address}. Start that node, or open that port.`,
  NODE_NAME_TAKEN: (p: Params) =>
    `The node at ${p.address} is also named ${p.node}. Give each node its own name, and a data folder that was not copied.`,
  NODE_OTHER_PROTOCOL: (p: Params) =>
    `The version of node ${p.node} does not work with that of this node. Upgrade the older node.`,
  NODE_OTHER_DATABASE: (p: Params) =>
    `Node ${p.node} records in another database, so the nodes do not work together. Give all nodes the same database.`,
  NODE_NOT_TRUSTED: (p: Params) =>
    `The member ${p.node} at ${p.address} does not prove that it is a node. If it is yours, give it a certificate. If not, stop it and change the cluster’s key.`,
  NODE_LOST_DATABASE:
    'This node has lost the database that other nodes still reach, so it passes no part. Check its network, and inspect the parts again.',
  JOURNAL_WAITS: (p: Params) =>
    `The node cannot write to the database, and keeps its records (${p.count}) until it can. Check the database and the network.`,
  DATABASE_RECOVERING: 'The database has just come back, and waits for the nodes. Wait a moment.',
  DATABASE_AWAITS_JOURNAL: (p: Params) =>
    `The database has lost results, and parts are refused until node ${p.node} has sent them again. Make sure that ${p.node} runs.`,
  NODE_IMAGES_MISSING: (p: Params) =>
    `The database may lack results of node ${p.node}. Make sure that ${p.node} runs, or inspect the earlier parts again.`,
  NODE_AWAY_WITH_CAMERA: (p: Params) =>
    `Node ${p.node} has the camera ${p.camera} and does not reach the database, so that station’s parts are refused. Start the node, or check its network.`,
  RECORDS_LOST: (p: Params) =>
    `A record of part ${p.serial} was lost, so the part needs a repair and a new inspection. Such parts in the last week: ${p.count}.`,
  REPLICA_WAITS:
    'The database waits for its synchronous replica, so parts are refused. Start the replica, or let the database carry on without it.',
  NODES_BEHIND: (p: Params) =>
    `This change has not reached ${p.nodes}. Until that node has the database again, its cameras may pass parts under the old rules.`,
  NODES_MAYBE_BEHIND:
    'It is not known whether this change has reached all nodes. Check that they all run.',

  // Models on a node
  MODEL_SLOWER: (p: Params) =>
    `The model ${p.model} runs markedly slower than when it was measured. Look for other programs that use the node’s PC.`,
  MODEL_FALLBACK: (p: Params) =>
    `The model ${p.model} runs on ${p.device}, but not in the fastest way. If parts are late, check the device’s driver and how the model was exported.`,
  MODEL_VARIANT_UNUSED: (p: Params) =>
    `A variant of the model ${p.model} has not shown that it finds defects on this node, or under the rules of one product, so another variant runs. If the rules have changed, make the model faster again. Otherwise add a good and a bad sample image in a new version of the model, or correct the variant.`,
  MODEL_UNCHECKED_ON_DEVICE: (p: Params) =>
    `The model ${p.model} runs on ${p.device}, but its self-test has no good part. Add one to a new version with \`assayd golden\`.`,
  MODEL_TOO_NEW: (p: Params) =>
    `This version of Assay cannot read the model ${p.model}. Upgrade the node.`,
  MODEL_NOT_FETCHED: (p: Params) =>
    `The model ${p.model} has not reached this node, which keeps trying. Start a node that has the model, or upload it again.`,
  MODEL_COPY_DAMAGED: (p: Params) =>
    `This node has no intact copy of the model ${p.model}. Check its disk, or upload the model again.`,
  MODEL_FOLDER_UNUSED: (p: Params) =>
    `The folder \`${p.folder}\` is not used, because that version of the model already has other files. Upload it as a new version, or delete it.`,
  MODELS_NOT_SHARED:
    'A change of the models has not reached the database or the bucket. The node keeps trying.',
  SERVED_MODEL_NOT_READY: 'A model that this node serves to other programs is not ready.',
  ADDON_NOT_FETCHED: (p: Params) =>
    `The add-on ${p.name} has not reached this node, which keeps trying. Start a node that has the add-on, or install it again.`,

  // Products
  RECIPE_LOADING: (p: Params) => `The product ${p.recipe} is being loaded. Wait a moment.`,
  RECIPE_UNUSABLE: (p: Params) =>
    `The product ${p.recipe} cannot be loaded, so none of its parts passes. Correct its checks or its model.`,
  MODEL_OUTDATED: (p: Params) =>
    `The product ${p.recipe} has a model from an earlier version of Assay, so none of its parts passes. Teach that model again.`,
  RECIPE_FOLDER_UNREADABLE:
    'The folder of YAML files cannot be read, so the active products stay as they are. Check the folder and its permissions.',
  RECIPE_FILE_UNUSED: (p: Params) =>
    `The YAML file \`${p.file}\` is not in effect. Correct the file, or release its draft if it has one.`,
  RECIPE_WITHOUT_IMAGE_SIZE: (p: Params) =>
    `No part of ${p.recipe} can pass, because the product does not say for which image size it was made. Add the size to the product.`,
  RECIPE_UNPROVEN: (p: Params) =>
    `The product ${p.recipe} is not yet tested with bad parts, so it may miss many defects.`,
  MODEL_UNVALIDATED: (p: Params) =>
    `Nobody has confirmed a defect that the model ${p.model} found. Inspect a bad part, and confirm its defect.`,
  OBJECT_SIZE_UNCHECKED: (p: Params) =>
    `The product ${p.recipe} does not check the size of its objects, so a larger part, or two parts that touch, can pass. Teach it again, which measures the good objects.`,
  REGION_PARTLY_SEEN: (p: Params) =>
    `The model ${p.model} sees only the middle ${p.percent} % of the box ${p.region}, so it finds no defect in the rest. Draw the box in the shape of the model’s input, or use a version of the model that does not crop.`,
  MODEL_SKIPS_PIXELS: (p: Params) =>
    `The images are shrunk so much for the model ${p.model} that thin defects can be missed. Inspect them in tiles, or use a version of the model that shrinks with antialiasing.`,
  MODEL_CONTRADICTED: (p: Params) =>
    `Version ${p.version} of the model ${p.model} learned a part as good, and that decision no longer stands. ` +
    'It may pass such defects. Teach again or roll back, and check the parts that it passed.',
  FORMER_MODEL_CONTRADICTED: (p: Params) =>
    `The replaced version ${p.version} of the model ${p.model} learned a part as good, and that decision no longer stands. Check any parts that it passed.`,
  THRESHOLDS_STALE: (p: Params) =>
    `The thresholds of ${p.recipe} were set for an earlier model. Check them, and save them again.`,
  RISK_OBJECTS_UNCHECKED: (p: Params) =>
    `The check ${p.tool} only finds objects, and nothing checks them. Choose what to check on each object.`,
  RISK_EMPTY_POCKET: (p: Params) =>
    `The check ${p.tool} can count an empty pocket as an object. Take the objects’ grey levels from the template.`,
  RISK_MASTER_UNMEASURED: (p: Params) =>
    `The check ${p.tool} passes no part until its master has been measured. Show the master’s image in the editor, and enter its true size.`,
  RISK_MIRROR_IMAGE: (p: Params) =>
    `The check ${p.tool} would pass the mirror image of a good part. Choose the side on which a good part has a positive value.`,
  CHALLENGE_PART_WITHOUT_VALUE: (p: Params) =>
    `The challenge part ${p.serial} could fail for dust, and so hide a check that misses its defect. State which value of this part must fail.`,
  RECIPE_WITHOUT_MARGIN: (p: Params) =>
    `${p.recipe} states no margin that may leave the image, so no part passes that is shifted by more than 1 px. Open the editor, and answer its question about the margin.`,
  EJECTS_WITHOUT_IMAGE_LIMITS: (p: Params) =>
    `${p.recipe} only ejects and has no image limit for the light, so a failed lamp would eject good parts unnoticed. Set the lowest brightness on the editor’s tab General.`,
  TOOL_AWAITS_KNOWN_PART: (p: Params) =>
    `A check of ${p.recipe} is not confirmed for one of its cameras. Take an image of a known good part, and confirm it at the station.`,
  BINDING_NOT_SAVED:
    'The node has not yet saved to which camera a product belongs. Check the database.',
  BINDING_CONFLICT: (p: Params) =>
    `The camera ${p.camera} has used ${p.recipe} since ${p.since}, although that product belongs to another camera. Check the parts that it has passed.`,
  DEVICE_PARTS_HELD: (p: Params) =>
    `The device ${p.device} computed the model ${p.model} wrongly, so the parts that it passed are on hold. Decide them in the review.`,
  DEVICE_PARTS_NOT_HELD: (p: Params) =>
    `The device ${p.device} computed the model ${p.model} wrongly, but the parts that it passed are not on hold yet. Check the node’s database.`,
  CONTAINMENT_JUDGING: (p: Params) =>
    `Some parts are refused until a containment has judged their images (${p.count}) again.`,
  CONTAINMENT_AWAITS_IMAGES: (p: Params) =>
    `Some parts are refused until a containment gets their images (${p.count}) from node ${p.node}. Start that node, or hold the parts.`,
  CONTAINMENT_AWAITS_NODE: (p: Params) =>
    `A containment may lack parts of node ${p.node}, which is away. Start that node.`,

  // Stations
  LIGHT_CHANGED: (p: Params) =>
    `The light has changed: the images of the camera ${p.camera} are ${lightChanges(p)} than those that were taught, so good parts may be flagged. ` +
    'Check the lamp and the exposure, or teach again in this light.' +
    ('colour' in p
      ? ' If the light keeps changing its colour, teach again with “Ignore colour”.'
      : ''),
  CAMERA_AUTO_BRIGHTNESS: (p: Params) =>
    `The camera ${p.camera} sets its own brightness, so ${p.recipe} may pass a bad part. Give the product an exposure time and a gain.`,
  CAMERA_OTHER_RECIPE: (p: Params) =>
    `The camera ${p.camera} inspects ${p.used}, but the last job order named ${p.ordered}. Correct the job order.`,
  CAMERA_FIELD_DROPPED: (p: Params) =>
    `The camera ${p.camera} sends a faulty field, which is not recorded. Its verdicts are not affected. The camera’s log names the field.`,
  NAME_TOO_SIMILAR: (p: Params) =>
    `The name “${p.name}” is in use, and the new one could be taken for it. Choose another name.`,
  CONSUMER_NAME_TAKEN: (p: Params) =>
    `A consumer is called “${p.name}” already. Choose another name.`,
  WEBHOOK_URL:
    'Write the address like https://mes.plant/assay, without a user name, ? or #. Add an address with a token through the settings.',
  CAMERA_FILLS_DISK: (p: Params) =>
    `The camera ${p.camera} has no trigger, so each of its images counts as a part. At ${p.rate} images a second it stores ${p.per_hour} an hour, which would fill the disk within a day. Give the camera a trigger on its station’s page, teach the product a belt, or lower the image rate.`,
  CAMERA_SENDS_OLD_IMAGES: (p: Params) =>
    `The last image of the camera ${p.camera} is ${p.seconds} s older than usual. Check whether the camera sends old images, or its clock was set.`,
  VIEW_CLAIMED_TWICE:
    'Several cameras send the same view, and a pass at one does not replace a failure at another. Give each camera its own view or station.',
  SERIAL_TOO_FREQUENT: (p: Params) =>
    `Many parts had the serial ${p.serial}, so none passes under it. Check whether the reader sends this text for a code that it cannot read.`,
  STATION_NEAR_LIMIT:
    'The station runs almost as fast as its parts can be judged. Use a smaller model, fewer checks or a longer budget, or add a node.',
  STATION_LATE: (p: Params) =>
    `Of the last ${p.frames} images, ${p.late} did not get a verdict in time. Use a smaller model, fewer checks or a longer budget, or add a node.`,
  LINE_EXCEEDS_SHARE: (p: Params) =>
    `Line ${p.production_line} exceeds its share of ${p.device} on node ${p.node}. It sends ${p.asks} images a second, and ${p.gets} are judged in time, which takes ${p.percent} % of that device. Slow the line down, use a smaller model, or add a node.`,
  STATION_HAS_SUSPECTS: (p: Params) =>
    `The parts of ${p.recipe} from before a failed challenge are suspect. Hold them or free them.`,
  STATION_CHALLENGE_FAILED: (p: Params) =>
    `The challenge for ${p.recipe} has failed. Find the cause, then inspect the challenge parts again.`,
  STATION_CHALLENGE_OVERDUE: (p: Params) =>
    `The challenge for ${p.recipe} is overdue. Inspect the challenge parts.`,
  STATION_NOT_LISTED:
    'This station’s PLC gets no OK, because only one node knows of it, and other nodes would accept single images for the station. Add the station to `arming.stations` in the plant’s settings.',
  SETUP_UNKNOWN_TO_NODE: (p: Params) =>
    `Node ${p.nodes} has a camera of this station and does not reach the database, so it may not know of the setup mode. Do not rely on that camera’s outputs.`,
  IMAGE_WITHOUT_REQUEST: (p: Params) =>
    `At ${p.at}, an image arrived for which no part had been requested. Check that the camera is triggered only after the request.`,
  REQUEST_FAULT: (p: Params) =>
    `At ${p.at}, a requested part did not get its images as expected. Check the camera’s trigger, and inspect the part again.`,
  PLC_HEARTBEAT_STOPPED:
    'The PLC’s heartbeat has stopped. Check that the PLC runs and is connected.',
  PLC_NOT_SERVED: (p: Params) =>
    `At ${p.at}, the node could not answer the PLC. Check that the nodes run, and that only one controller uses this station.`,
  PLC_REQUEST_FAULTY: (p: Params) =>
    `At ${p.at}, the PLC’s request ${p.request} looked wrong. Check how the PLC writes the serial and the request’s number.`,
  PLC_SELECTION_FAILED: (p: Params) =>
    `At ${p.at}, the PLC asked for a product that could not be selected. Check the product’s number, and that the product is ready.`,
  PLC_NOT_ALLOWED: (p: Params) =>
    `A connection from ${p.address} to a PLC port was refused. If that is a PLC, allow its address on its station’s page.`,
  PLC_PORT_CLOSED:
    'A port for the PLC could not be opened. Choose another port, or stop the program that uses it.',
  SESSION_LIMIT: (p: Params) =>
    `The client ${p.client} had too many connections, so one was closed. Make that client close or reuse its connections.`,
  ENIP_FAULT: (p: Params) =>
    `At ${p.at}, the EtherNet/IP connection had a fault. Check the cable, and the connection’s settings in the PLC.`,
  IO_MODULE_FAULT: (p: Params) =>
    `At ${p.at}, the I/O module had a fault or could not finish a part. Check the module’s connection and the camera’s trigger.`,
  WATCHDOG_NOT_TESTED:
    'The station would not notice if a power cut erased the watchdog of its I/O module. Choose a spare output for testing the watchdog.',
} satisfies Sentences
