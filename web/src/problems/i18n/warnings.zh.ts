import type { Params } from './sentences.ts'
import type { warnings as en } from './warnings.en.ts'

const lightChanges = (p: Params) =>
  Object.entries({ darker: '偏暗', brighter: '偏亮', cooler: '偏冷', warmer: '偏暖' })
    .filter(([way]) => way in p)
    .map(([way, word]) => `${word} ${p[way]} %`)
    .join('、') || '有差异'

export const warnings: typeof en = {
  // The node as a whole
  NO_RECIPE_YET: '还没有产品。请先创建一个产品，再开始检测。',
  RECIPES_BEING_READ: '节点正在读取产品，请稍候。',
  NODE_STOPPING: '节点正在关闭。',
  DATA_UNREADABLE: '节点无法读取数据。请检查磁盘和数据文件夹的权限。',
  DATA_DISK_FULL: '磁盘已满，无法记录结果，工件均无法通过。请释放磁盘空间。',
  IMAGES_NOT_KEPT: (p) => `磁盘仅剩 ${p.free}，因此不再保存图像。请释放磁盘空间。`,
  OPEN_IMAGES_EVICTED:
    '过去一小时内，有待复判的图像因空间不足被删除。请增加图像的存储空间，或缩短保存天数。',
  BUCKET_FAILING: '图像无法上传到存储桶。请检查存储桶的连接和凭据。',
  CLOCK_IN_DOUBT:
    '时钟可能不准，因此暂不删除过期数据。请检查日期。如果日期正确，此警告将在一小时内消失。',
  MEMORY_OVER_LIMIT: (p) =>
    `使用中的产品所需内存超过 ${p.limit} 的上限。请提高上限，或结束空闲工位的作业。`,
  RECIPES_WITHOUT_STANDBY: (p) =>
    `没有第二个节点加载 ${p.names}。故障切换后须先加载这些产品，在此期间工件均无法通过。请为另一个节点增加内存。`,
  DEVICE_NOT_READY: (p) => `设备 ${p.device} 不可用，检测可能变慢。请检查该设备及其驱动程序。`,
  STATUS_INCOMPLETE: '节点未能读取全部状态，此处的警告可能不完整。请检查数据库。',
  WARNINGS_HIDDEN: (p) => `另有 ${p.count} 条警告，只有可访问所有产线的用户才能查看。`,
  ALARMS_DELAYED: '节点无法评估报警规则，报警将会延迟。请检查数据库。',
  CONSUMER_FAILING: (p) => `自 ${p.since} 起，向 ${p.name} 发送失败。结果正在等待，不会丢失。`,
  CONSUMER_UNUSABLE: (p) => `此节点无法向 ${p.name} 发送。请检查该接收方的连接和设置。`,
  CONSUMER_REFUSES_PARTS: (p) =>
    `接收方 ${p.name} 不接受 ${p.count} 个工件的结果。节点会继续重试。`,

  // Backups
  BACKUP_DAMAGED: '上一次备份发现文件损坏或缺失。请检查磁盘，并保留较早的备份。',
  BACKUP_WITHOUT_ROOM: '上一次备份因磁盘空间不足而失败。请释放空间后重新备份。',
  TAKEOVER_LIMITS_ACCESS: '此节点由备份恢复，用户与密钥只能读取和检测。请先由管理员确认接管。',
  TAKEOVER_PENDING:
    '此节点由备份恢复，尚未连接任何设备或接收方。请先停止旧节点，再在页面顶部确认接管。',
  STORE_RESTORED: (p) => `结果已于 ${p.at} 从备份恢复，此前的工件均无法通过。请重新检测这些工件。`,
  RESTORED_CAMERAS_WITHOUT_AGENT:
    '此节点没有采集程序，备份中的相机未运行。请用 `assayd --cameras FOLDER` 启动节点。',
  RESTORED_CAMERAS_NOT_INSTALLED: (p) =>
    `备份中的相机未能安装，其列表位于 \`${p.file}\`。请添加所需的相机，然后删除该文件。`,

  // Settings
  SETTINGS_UNREADABLE: (p) =>
    `此节点无法读取全厂设置中的 \`${p.section}\` 部分。请升级节点或更正设置。`,
  SETTINGS_FILE_FAULTY: '节点的配置文件有错误，节点将无法用它启动。请在下次重启前更正。',
  SETTINGS_NEED_RESTART: '节点的配置文件已更改。请重启节点以使用新值。',
  SETTINGS_EDIT_WAITS: (p) => `配置文件中 \`${p.section}\` 部分的修改尚未生效。节点会继续重试。`,
  SETTINGS_EDIT_UNUSED: (p) =>
    `全厂已有其他设置，因此未使用配置文件中的 \`${p.section}\` 部分。请删除或更新该部分。`,
  RETENTION_UNCONFIRMED: (p) =>
    `节点的配置文件会永久删除${'results' in p ? `约 ${p.results} 条结果和 ${p.images} 张图像` : '历史数据'}，因此节点仍按原来的期限保存结果和图像。请撤销该修改，或由管理员用 \`${p.command}\` 确认。`,
  TIME_ZONE_MISSING:
    '全厂未设置时区，换用其他电脑后，打印日期和班次可能改变。请在配置文件中设置 `stats.time_zone`。',
  CONFIGURATION_COPY_INCOMPLETE: '节点未能保存全厂配置的本地副本。请检查其磁盘。',
  REVISION_REPLACED: (p) =>
    `数据库丢失了 ${p.author} 对 ${p.name} 所做的更改。请确认是否需要重新更改。`,
  REVISION_LOST: '数据库丢失了一项更改，此节点无法补回。请启动其他节点，或重新更改。',

  // Keys and certificates
  KEY_EXPIRES: (p) => `${p.name} 的密钥有效期至 ${p.until}。请创建新密钥，并吊销旧密钥。`,
  CLIENT_CERTIFICATE_EXPIRES: (p) =>
    `${p.name} 的证书有效期至 ${p.until}。请用 \`assay certs issue\` 签发新证书。`,
  NODE_CERTIFICATE_EXPIRES: (p) => `此节点的一个证书有效期至 ${p.until}。请续期，或检查自动续期。`,
  OPCUA_CERTIFICATE_EXPIRES: '有 OPC UA 客户端的证书即将或已经过期。请在客户端续期，并信任新证书。',
  CERTIFICATE_NOT_LOADED: (p) => `节点无法使用新的证书文件。请在旧证书于 ${p.until} 过期前更正。`,
  CERTIFICATE_WITHOUT_CA:
    '节点的证书缺少签发机构的证书，每次续期后客户端都将无法连接。请把签发机构的证书追加到该文件。',
  CERTIFICATE_WITHOUT_HOST:
    '节点的证书未包含主机名，客户端不会接受。请为此节点的名称和地址重新申请证书。',
  TLS_12_ALLOWED:
    '节点允许使用 TLS 1.2，证书会以明文发送。所有客户端都支持后，请改为要求 TLS 1.3。',
  PRIVATE_KEY_READABLE: (p) =>
    `节点电脑上的所有用户都能读取私钥。请用 \`chmod 600 ${p.file}\` 加以保护。`,

  // The cluster
  JOIN_ADDRESS_SILENT: (p) =>
    `无法加入 ${p.address} 上的节点。请启动该节点，或检查地址、集群名称和密钥。`,
  JOIN_NODE_SILENT: (p) => `无法通过 ${p.address} 连接节点 ${p.node}。请启动该节点，或开放该端口。`,
  NODE_NAME_TAKEN: (p) =>
    `${p.address} 上的节点也叫 ${p.node}。请为每个节点设置不同的名称，且不要使用复制的数据文件夹。`,
  NODE_OTHER_PROTOCOL: (p) => `节点 ${p.node} 的版本与此节点不兼容。请升级较旧的节点。`,
  NODE_OTHER_DATABASE: (p) =>
    `节点 ${p.node} 使用另一个数据库，节点之间无法协作。请让所有节点使用同一个数据库。`,
  NODE_NOT_TRUSTED: (p) =>
    `${p.address} 上的成员 ${p.node} 未能证明其节点身份。如果它属于您，请为其签发证书；否则请将其停止并更换集群密钥。`,
  NODE_LOST_DATABASE:
    '此节点与数据库断开，而其他节点仍可连接，因此它不放行任何工件。请检查其网络，并重新检测工件。',
  JOURNAL_WAITS: (p) => `节点无法写入数据库，${p.count} 条记录暂存在本地。请检查数据库和网络。`,
  DATABASE_RECOVERING: '数据库刚刚恢复，正在等待各节点，请稍候。',
  DATABASE_AWAITS_JOURNAL: (p) =>
    `数据库丢失了部分结果，节点 ${p.node} 重新发送前，工件无法通过。请确保该节点正在运行。`,
  NODE_IMAGES_MISSING: (p) =>
    `数据库可能缺少节点 ${p.node} 的结果。请确保该节点正在运行，或重新检测此前的工件。`,
  NODE_AWAY_WITH_CAMERA: (p) =>
    `连接相机 ${p.camera} 的节点 ${p.node} 无法访问数据库，该工位的工件无法通过。请启动该节点，或检查其网络。`,
  RECORDS_LOST: (p) =>
    `工件 ${p.serial} 的记录已丢失，需要返修并重新检测。过去一周共有 ${p.count} 个此类工件。`,
  REPLICA_WAITS: '数据库正在等待其同步副本，工件无法通过。请启动该副本，或让数据库不再等待它。',
  NODES_BEHIND: (p) =>
    `此更改尚未到达节点 ${p.nodes}。该节点重新连上数据库之前，其相机仍可能按旧规则放行工件。`,
  NODES_MAYBE_BEHIND: '无法确定此更改是否已到达所有节点。请检查各节点是否都在运行。',

  // Models on a node
  MODEL_SLOWER: (p) =>
    `模型 ${p.model} 的运行速度明显低于测定值。请检查节点电脑上是否有其他程序占用资源。`,
  MODEL_FALLBACK: (p) =>
    `模型 ${p.model} 在 ${p.device} 上运行，但未采用最快的方式。如果检测超时，请检查设备驱动程序和模型的导出方式。`,
  MODEL_VARIANT_UNUSED: (p) =>
    `模型 ${p.model} 的一个变体未能在此节点上或在某个产品的规则下证明可以检出缺陷，已改用其他变体。如果规则已更改，请重新为模型提速。否则请在模型的新版本中加入良品和不良品的样本图像，或更正该变体。`,
  MODEL_UNCHECKED_ON_DEVICE: (p) =>
    `模型 ${p.model} 在 ${p.device} 上运行，但其自检数据中没有良品。请用 \`assayd golden\` 在新版本中添加。`,
  MODEL_TOO_NEW: (p) => `此版本的 Assay 无法读取模型 ${p.model}。请升级节点。`,
  MODEL_NOT_FETCHED: (p) =>
    `模型 ${p.model} 尚未到达此节点，节点会继续重试。请启动存有该模型的节点，或重新上传。`,
  MODEL_COPY_DAMAGED: (p) => `此节点没有模型 ${p.model} 的完好副本。请检查其磁盘，或重新上传模型。`,
  MODEL_FOLDER_UNUSED: (p) =>
    `该模型版本已有其他文件，因此未使用文件夹 \`${p.folder}\`。请将其作为新版本上传，或将其删除。`,
  MODELS_NOT_SHARED: '模型的更改尚未同步到数据库或存储桶。节点会继续重试。',
  SERVED_MODEL_NOT_READY: '此节点提供给其他程序的一个模型尚未就绪。',
  ADDON_NOT_FETCHED: (p) =>
    `附加模型 ${p.name} 尚未到达此节点，节点会继续重试。请启动存有它的节点，或重新安装。`,

  // Products
  RECIPE_LOADING: (p) => `正在加载产品 ${p.recipe}，请稍候。`,
  RECIPE_UNUSABLE: (p) => `产品 ${p.recipe} 无法加载，其工件均无法通过。请更正其检查项或模型。`,
  MODEL_OUTDATED: (p) =>
    `产品 ${p.recipe} 的模型来自 Assay 的早期版本，其工件均无法通过。请重新示教该模型。`,
  RECIPE_FOLDER_UNREADABLE:
    '无法读取 YAML 文件所在的文件夹，已启用的产品保持不变。请检查该文件夹及其权限。',
  RECIPE_FILE_UNUSED: (p) =>
    `YAML 文件 \`${p.file}\` 未生效。请更正该文件；如果它已生成草稿，请发布草稿。`,
  RECIPE_WITHOUT_IMAGE_SIZE: (p) =>
    `产品未注明适用的图像尺寸，${p.recipe} 的工件均无法通过。请在产品中注明尺寸。`,
  RECIPE_UNPROVEN: (p) => `产品 ${p.recipe} 尚未用不良品测试，可能漏检很多缺陷。`,
  MODEL_UNVALIDATED: (p) =>
    `模型 ${p.model} 报出的缺陷尚未有人确认。请检测一个不良品，并确认其缺陷。`,
  OBJECT_SIZE_UNCHECKED: (p) =>
    `产品 ${p.recipe} 不检查物体的尺寸，更大的工件或两个相互接触的工件可能被放行。请重新示教，示教会测量合格物体。`,
  REGION_PARTLY_SEEN: (p) =>
    `模型 ${p.model} 只能看到方框 ${p.region} 中间的 ${p.percent} %，其余部分的缺陷无法检出。请按模型输入的形状绘制方框，或改用不裁剪的模型版本。`,
  MODEL_SKIPS_PIXELS: (p) =>
    `图像为适应模型 ${p.model} 被大幅缩小，细小缺陷可能漏检。请分块检测，或改用带抗锯齿缩放的模型版本。`,
  MODEL_CONTRADICTED: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 曾把一个工件当作良品学习，而该判定已被推翻，此类缺陷可能漏检。请重新示教或回滚，并复查它放行的工件。`,
  FORMER_MODEL_CONTRADICTED: (p) =>
    `模型 ${p.model} 已被替换的版本 ${p.version} 曾把一个工件当作良品学习，而该判定已被推翻。请复查它放行的工件。`,
  THRESHOLDS_STALE: (p) => `${p.recipe} 的阈值是为较早的模型设置的。请检查后重新保存。`,
  RISK_OBJECTS_UNCHECKED: (p) =>
    `检查项 ${p.tool} 只查找物体，没有任何检查项检查它们。请选择要对每个物体检查什么。`,
  RISK_EMPTY_POCKET: (p) => `检查项 ${p.tool} 可能把空穴计为物体。请从模板获取物体的灰度范围。`,
  RISK_MASTER_UNMEASURED: (p) =>
    `在测量标准件之前，检查项 ${p.tool} 不会放行任何工件。请在编辑器中显示标准件的图像，并输入其实际尺寸。`,
  RISK_MIRROR_IMAGE: (p) => `检查项 ${p.tool} 会放行良品的镜像件。请选择使良品测量值为正的一侧。`,
  CHALLENGE_PART_WITHOUT_VALUE: (p) =>
    `点检件 ${p.serial} 可能因灰尘而不合格，从而掩盖检查项的漏检。请注明它的哪个测量值必须不合格。`,
  RECIPE_WITHOUT_MARGIN: (p) =>
    `${p.recipe} 未指定允许移出图像的边距，因此偏移超过 1 px 的工件都不会通过。请打开编辑器，回答关于边距的问题。`,
  EJECTS_WITHOUT_IMAGE_LIMITS: (p) =>
    `${p.recipe} 仅剔除，且没有针对光照的图像限值，光源故障时良品会被剔除而无人察觉。请在编辑器的“常规”中设置最低亮度。`,
  TOOL_AWAITS_KNOWN_PART: (p) =>
    `${p.recipe} 的检查项尚未针对某台相机确认。请拍摄一个已知样件，并在工位上确认。`,
  BINDING_NOT_SAVED: '节点尚未保存产品与相机的绑定。请检查数据库。',
  BINDING_CONFLICT: (p) =>
    `相机 ${p.camera} 自 ${p.since} 起使用 ${p.recipe}，但该产品绑定的是另一台相机。请复查它放行的工件。`,
  DEVICE_PARTS_HELD: (p) =>
    `设备 ${p.device} 计算模型 ${p.model} 时出错，它放行的工件已被扣留。请在复判中处理这些工件。`,
  DEVICE_PARTS_NOT_HELD: (p) =>
    `设备 ${p.device} 计算模型 ${p.model} 时出错，但它放行的工件尚未被扣留。请检查节点的数据库。`,
  CONTAINMENT_JUDGING: (p) => `围堵重新判定完 ${p.count} 张图像之前，相关工件无法通过。`,
  CONTAINMENT_AWAITS_IMAGES: (p) =>
    `围堵从节点 ${p.node} 取得 ${p.count} 张图像之前，相关工件无法通过。请启动该节点，或扣留这些工件。`,
  CONTAINMENT_AWAITS_NODE: (p) => `节点 ${p.node} 已离线，围堵可能遗漏它的工件。请启动该节点。`,

  // Stations
  LIGHT_CHANGED: (p) =>
    `光照已改变：相机 ${p.camera} 的图像与示教时相比${lightChanges(p)}，良品可能被误报。请检查光源和曝光，或在当前光照下重新示教。` +
    ('colour' in p ? '如果光照的颜色经常变化，请勾选“忽略颜色”后重新示教。' : ''),
  CAMERA_AUTO_BRIGHTNESS: (p) =>
    `相机 ${p.camera} 会自动调节亮度，${p.recipe} 可能放行不良品。请在产品中设置曝光时间和增益。`,
  CAMERA_OTHER_RECIPE: (p) =>
    `相机 ${p.camera} 正在检测 ${p.used}，但最近的作业指定的是 ${p.ordered}。请更正作业。`,
  CAMERA_FIELD_DROPPED: (p) =>
    `相机 ${p.camera} 发送了无效的自定义字段，该字段未被记录。判定结果不受影响。相机的日志中写明了该字段。`,
  NAME_TOO_SIMILAR: (p) => `名称“${p.name}”已被使用，新名称容易与其混淆。请选择其他名称。`,
  CONSUMER_NAME_TAKEN: (p) => `已有名为“${p.name}”的接收方。请选择其他名称。`,
  WEBHOOK_URL:
    '请按 https://mes.plant/assay 的形式填写地址，不要包含用户名、问号或井号。带令牌的地址请通过设置添加。',
  CAMERA_FILLS_DISK: (p) =>
    `相机 ${p.camera} 没有触发，因此它的每张图像都算作一个零件。按每秒 ${p.rate} 张计算，每小时存储 ${p.per_hour}，一天之内就会写满磁盘。请在工位页面为该相机设置触发、为产品示教传送带，或降低拍摄频率。`,
  CAMERA_SENDS_OLD_IMAGES: (p) =>
    `相机 ${p.camera} 的最新图像比平时滞后 ${p.seconds} 秒。请检查相机是否在发送旧图像，或其时钟是否被调整。`,
  VIEW_CLAIMED_TWICE:
    '多台相机在发送同一视图，一台相机的合格结果不能取代另一台的不合格结果。请为每台相机指定各自的视图或工位。',
  SERIAL_TOO_FREQUENT: (p) =>
    `许多工件的序列号都是 ${p.serial}，它们均无法通过。请检查读码器是否在读码失败时发送此文本。`,
  STATION_NEAR_LIMIT:
    '工位速度已接近检测能力的上限。请使用更小的模型、更少的检查项或更长的时限，或增加节点。',
  STATION_LATE: (p) =>
    `最近 ${p.frames} 张图像中有 ${p.late} 张未能及时判定。请使用更小的模型、更少的检查项或更长的时限，或增加节点。`,
  LINE_EXCEEDS_SHARE: (p) =>
    `产线 ${p.production_line} 超出了它在节点 ${p.node} 的 ${p.device} 上的份额。它每秒发送 ${p.asks} 张图像，其中 ${p.gets} 张得到及时判定，占用该设备 ${p.percent} % 的时间。请降低产线速度、使用更小的模型或增加节点。`,
  STATION_HAS_SUSPECTS: (p) => `点检失败之前的 ${p.recipe} 工件存疑。请扣留或解锁这些工件。`,
  STATION_CHALLENGE_FAILED: (p) => `${p.recipe} 的点检失败。请查明原因后重新检测点检件。`,
  STATION_CHALLENGE_OVERDUE: (p) => `${p.recipe} 的点检已逾期。请检测点检件。`,
  STATION_NOT_LISTED:
    '此工位的 PLC 得不到 OK：只有一个节点知道该 PLC，其他节点仍会接受该工位的单张图像。请在工厂设置中把该工位加入 `arming.stations`。',
  SETUP_UNKNOWN_TO_NODE: (p) =>
    `节点 ${p.nodes} 连接着此工位的相机，但无法访问数据库，可能不知道已进入调试模式。请勿依赖该相机的输出。`,
  IMAGE_WITHOUT_REQUEST: (p) => `${p.at} 收到一张没有对应请求的图像。请确保相机只在请求之后触发。`,
  REQUEST_FAULT: (p) =>
    `${p.at} 有一个已请求的工件未按预期获得图像。请检查相机触发，并重新检测该工件。`,
  PLC_HEARTBEAT_STOPPED: 'PLC 的心跳已停止。请检查 PLC 是否在运行并已连接。',
  PLC_NOT_SERVED: (p) =>
    `${p.at} 节点未能应答 PLC。请检查各节点是否在运行，且此工位只有一个控制器在使用。`,
  PLC_REQUEST_FAULTY: (p) =>
    `${p.at} PLC 的请求 ${p.request} 有异常。请检查 PLC 写入序列号和请求编号的方式。`,
  PLC_SELECTION_FAILED: (p) => `${p.at} PLC 请求的产品未能选中。请检查产品编号，以及产品是否就绪。`,
  PLC_NOT_ALLOWED: (p) =>
    `来自 ${p.address} 的 PLC 端口连接被拒绝。如果它是 PLC，请在其工位页面允许该地址。`,
  PLC_PORT_CLOSED: '无法打开 PLC 端口。请改用其他端口，或停止占用该端口的程序。',
  SESSION_LIMIT: (p) =>
    `客户端 ${p.client} 的连接过多，其中一个已被关闭。请让该客户端关闭或复用连接。`,
  ENIP_FAULT: (p) => `${p.at} EtherNet/IP 连接出现故障。请检查网线和 PLC 中的连接设置。`,
  IO_MODULE_FAULT: (p) =>
    `${p.at} I/O 模块出现故障，或未能完成一个工件的检测。请检查模块连接和相机触发。`,
  WATCHDOG_NOT_TESTED:
    '如果断电清除了 I/O 模块的看门狗，工位将无法察觉。请指定一个空闲输出用于测试看门狗。',
}
