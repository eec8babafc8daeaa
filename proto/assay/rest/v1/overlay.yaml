# What the .proto files cannot say. `make generate` merges it into proto/openapi.yaml as a JSON Merge Patch (RFC 7386): a
# mapping is merged key by key, and null removes a key.

# Merged into the document.
document:
  info:
    title: Assay
    version: v1
    license: { name: Apache-2.0 }
    description: |
      The HTTP API of an Assay node. In a cluster, any node answers for all. An MES mostly needs **Parts** and **Jobs**.

      - **Authentication.** Send an API key as `Authorization: Bearer KEY`, or a client certificate.
        `assay keys create mes --role mes` makes a key. A port that listens on loopback only needs none.
      - **Paging.** A long list takes `page_size` and `page_token`. Pass a response's `nextPageToken` as `page_token`
        until it is empty.
      - **JSON.** Fields are in lowerCamelCase; a request may also use snake_case. 64-bit integers are strings. Times are
        RFC 3339, and durations are seconds such as `"1.5s"`. An absent object is `null`.
      - **Parameters.** An enum may be given without its prefix, in any case: `verdict=fail`.
      - **Removal.** It is a `POST` to a path that ends in `/remove`.
      - **Errors.** The body has a gRPC status `code` and a `message` that names the remedy. An unknown field or filter is
        refused with 400. Retry after 503.
      - **Verdicts.** Treat `VERDICT_UNDETERMINED`, and any value that you do not know, as not good.

      Camera streams use gRPC, and `/v2` is the Open Inference Protocol. Neither is described here.
  servers:
    - url: /
  security:
    - apiKey: []
    - basic: []
    - session: []
    - {}
  components:
    securitySchemes:
      apiKey: { type: http, scheme: bearer, description: An API key. }
      basic: { type: http, scheme: basic, description: "An API key as the password, with any user name." }
      session: { type: apiKey, in: cookie, name: __Host-assay, description: The session of the review page. }
    responses:
      BadRequest:
        description: A parameter or the body is invalid.
        content: &error
          application/json: { schema: { $ref: "#/components/schemas/Error" } }
      Unauthorized:
        description: The credential is missing, unknown, expired or revoked.
        content: *error
      Forbidden:
        description: The credential's role or lines do not allow this. A request from another site's page gets plain text.
        content:
          <<: *error
          text/plain: { schema: { type: string } }
      NotFound:
        description: There is no such thing. A path that matches no route gets plain text.
        content:
          <<: *error
          text/plain: { schema: { type: string } }
      MisdirectedRequest:
        description: The Host header is not one of the node's names.
        content: *error
      InternalError:
        description: A fault in the node. Its log has the details.
        content: *error
      Unavailable:
        description: The node is overloaded or shutting down, or cannot reach its database. Retry, or use another node.
        content: *error
      Conflict:
        description: It exists already, or the present state does not allow the change.
        content: *error
      Stale:
        description: The change is not based on the active revision. Read that one, and change it.
        content: *error
      DiskFull:
        description: The node's disk is full. Nothing was recorded.
        content: *error
    schemas:
      Error:
        type: object
        required: [code, message]
        properties:
          code: { type: integer, format: int32, description: "The gRPC status code, such as 5 for NOT_FOUND." }
          message: { type: string, description: "The reason and the remedy, in English." }
          needsReason: { type: boolean, description: "True if a change of a test set was refused because it has no reason." }
          problem: { $ref: "#/components/schemas/Problem" }
          held:
            type: object
            description: Present if the gate has refused a change, and has kept it as a draft.
            required: [draft, byRule, lost]
            properties:
              draft: { type: string, description: "The draft's id." }
              byRule: { type: boolean, description: "A release rule objects, which only an admin can override." }
              lost: { type: integer, format: int32, description: "Confirmed defects that the change would pass." }
      NewDisposition: { required: [id, kind] }
      RecordDispositionsRequest:
        required: [dispositions]
        example:
          dispositions: [{ id: 7d0c, kind: DISPOSITION_KIND_FALSE_CALL, judgement: 0, defectId: 1, comment: dust }]
      RecordPartDispositionsRequest:
        required: [dispositions]
        example:
          dispositions: [{ id: 9b41, kind: DISPOSITION_KIND_JUDGED_GOOD, code: FC-7 }]
      SetSerialRequest: { required: [serial] }
      RecordRepairRequest:
        required: [serial]
        example: { id: 51c2, serial: SN1, by: Wang, code: R-12, note: resoldered C7 }
      FreePartsRequest: { required: [reason] }
      SetJobRequest:
        example: { lot: LOT-8, workOrder: W-1, product: pump, recipe: pump-cover, expected: 500, by: mes }
      BulkDecisionRequest:
        required: [kind, results]
        example:
          kind: DISPOSITION_KIND_JUDGED_BAD
          results: [{ id: 208f21b5ff2d93c47320dc96cf64a647, revision: "17", shown: true }]
      BulkTarget: { required: [id, revision] }
      ApplyRecipeRequest: { required: [yaml, reason] }
      RetireRecipeRequest: { required: [base, reason] }
      SaveThresholdsRequest: { required: [digest, class, thresholds, reason] }
      CreateFirstAdminRequest: { required: [token, name, password] }
      LoginRequest: { required: [name, password] }
      Readiness: { required: [ready, reasons, warnings] }
      RemoveTestItemsRequest: { required: [items] }
      TestFilesForm:
        properties:
          good: { items: { format: binary } }
          defect: { items: { format: binary } }
      ImportModelForm: &modelForm
        properties:
          file: { items: { format: binary } }
      UploadModelForm: *modelForm

# The sections of the reference, in order. Each has the calls of some services, and of its namesake in routes.proto.
tags:
  - name: Inspection
    description: One call inspects one image, and records the result.
  - name: Parts
    services: [PartService, DeliveryService, WebhookService]
    description: >-
      What an MES needs. A part is one run: one inspection of a serial at one station, made up of its frames.
  - name: Jobs
    services: [JobService]
    description: >-
      The MES sets lot, product and recipe once per station, so that cameras need not send them with each frame.
  - name: Results
    services: [ResultService]
    description: >-
      A result is the record of one frame: its verdict, defects and dispositions.
  - name: Images
    description: The images of results and recipes.
  - name: Review
    services: [ReviewService]
    description: For operators who share the review queue.
  - name: Containments
    services: [ContainmentService]
    description: >-
      Holding the parts that may have escaped. The nodes work in the background: read the containment until its state is
      none of PLANNING, APPLYING and UNDOING.
  - name: Gauging
    services: [CameraCalibrationService, BindingService, CharacteristicService, StudyService]
    description: Calibrations, known parts, control charts, and studies of a measurement system.
  - name: Cameras
    services: [CameraService]
    description: >-
      The cameras that agents run. A change is written to the agent's cameras.yaml. Outside setup mode, each call that
      changes something needs `inProduction` and a reason.
  - name: Stations
    services: [SetupService, StationService, HandshakeService, AdapterService, PlcPortService, IoModuleService, ConveyorService]
    description: The plant's stations, their setup mode, and their handshake with a PLC.
  - name: Challenges
    services: [ChallengeService]
    description: The stations' checks with master parts.
  - name: Reports
    services: [ProductionService]
    description: Statistics and downloads.
  - name: Alarms
    services: [AlarmService]
    description: Trouble at a station, a disk or a consumer.
  - name: Access
    services: [AccessService, CertificateService]
    description: Accounts for people, and keys and certificates for programs.
  - name: Audit
    services: [AuditService]
    description: >-
      The append-only record of every change and every denied access. It is for admins, and for engineers of all lines.
  - name: Settings
    services: [SettingsService]
    description: >-
      The plant's settings: parts, arming, alarms, delivery, stats and retention. Only an admin may read or change them.
  - name: Recipes
    services: [RecipeService, ThresholdService]
    description: >-
      A recipe holds a product's settings: model, thresholds and regions.
  - name: Models
    services: [ModelService, OptimizationService, AddonService]
    description: The model repository.
  - name: Trials
    description: For editing a recipe. Nothing here changes what judges on the line.
  - name: Drafts
    services: [DraftService, UnfinishedProductService]
    description: Changes of recipes and model versions that are active nowhere yet.
  - name: TestSets
    services: [TestSetService]
    description: >-
      Images with their truth, on which drafts are replayed. A recipe's own set has the recipe's name, and grows with
      the operators' decisions. Any other set is named RECIPE:LABEL.
  - name: Products
    services: [ProductService, CollectionService, BeltTeachingService, ProductArchiveService]
    description: Models that are taught from good images, and improved with operator decisions.
  - name: Sessions
    description: Logins of the review page. A program uses an API key instead.
  - name: Replays
    services: [ReplayService]
    description: A replay tries a draft on kept images, and compares it with the active revision.
  - name: Node
    services: [NodeService, ActivityService, TakeoverService, ClusterService]
    description: The node and its cluster.
  - name: Backup
    description: The backup of a single node. It is for admins.

# Merged into every parameter of that name.
parameters:
  page_size: { schema: { minimum: 0, maximum: 1000 } }
  width: { schema: { minimum: 1, maximum: 4096 } }
  level: { schema: { minimum: 0 } }
  revision: { schema: { minimum: 0 } }
  place: { schema: { pattern: "^[0-9]+_[0-9]+$" } }
  by: { schema: { enum: [quarter_hour, hour, day, lot, line, station, recipe, class, part_class, location, reason, named_reason] } }
  period: { schema: { enum: [shift, day, week, last_shift, last_day, last_week] } }
  table: { schema: { enum: [parts, results, defects, values, labels] } }
  format: { schema: { enum: [xlsx, csv, ndjson, parquet, dfq, coco, yolo] } }

# The responses that operations have in common. An operation below may replace one, to say more.
commonResponses:
  all:
    "400": { $ref: "#/components/responses/BadRequest" }
    "401": { $ref: "#/components/responses/Unauthorized" }
    "403": { $ref: "#/components/responses/Forbidden" }
    "421": { $ref: "#/components/responses/MisdirectedRequest" }
    "500": { $ref: "#/components/responses/InternalError" }
    "503": { $ref: "#/components/responses/Unavailable" }
  withInput: # a parameter or a body, which may name something
    "404": { $ref: "#/components/responses/NotFound" }
  withBase: # a request with the field `base`
    "412": { $ref: "#/components/responses/Stale" }
  writing:
    "409": { $ref: "#/components/responses/Conflict" }
    "507": { $ref: "#/components/responses/DiskFull" }

# Merged into the operation with that id.
operations:
  checkInterlock:
    responses:
      "200": { description: The part may pass. }
      "409":
        description: The part may not pass. `refusal` and `detail` say why.
        content:
          application/json: { schema: { $ref: "#/components/schemas/CheckInterlockResponse" } }
  recordDispositions: &dispositions
    responses:
      "409":
        description: An id was used for a different disposition, or a rule refuses this one.
        content: *error
      "412":
        description: The revision is stale, or is needed to overrule another person. Read the current state, and decide again.
        content: *error
  recordPartDispositions: *dispositions
  setSerial:
    responses:
      "409": { description: The part has another serial., content: *error }
  recordRepair:
    responses:
      "409": { description: "The id is that of a different repair, or a rule refuses it.", content: *error }
  freeParts:
    responses:
      "409": { description: The node was not restored., content: *error }
  setJob:
    responses:
      "409":
        description: A connected camera names another recipe, or the order would keep the previous product's recipe.
        content: *error
  watchResults:
    parameters:
      - { name: Last-Event-ID, in: header, description: It replaces `cursor`., schema: { type: string } }
    responses:
      "200":
        content:
          application/json: null
          text/event-stream: { schema: { type: string } }
  getImage: &image
    responses:
      "200":
        headers:
          X-Image-Width: { description: "Of a raw image, in px.", schema: { type: integer } }
          X-Image-Height: { description: "Of a raw image, in px.", schema: { type: integer } }
          X-Image-Stride: { description: "Of a raw image, in bytes.", schema: { type: integer } }
          X-Image-Pixel-Format: { description: "Of a raw image: its PFNC code, in hexadecimal.", schema: { type: string } }
        content: &original
          image/jpeg: &binary { schema: { type: string, format: binary } }
          image/png: *binary
          application/octet-stream: *binary
      "206": &partial { description: The requested range., content: *original }
      "304": &notModified { description: The image has that ETag. }
      "410": &discarded { description: The retention policy has deleted the image., content: *error }
      "416": &badRange { description: The range is outside the image. }
      "422": &undecodable { description: The image cannot be decoded., content: *error }
  getReplayImage: *image
  getImageView: &resultCrop
    responses:
      "200": &jpeg { content: { image/jpeg: *binary } }
      "410": *discarded
      "422": *undecodable
  getImagePng: &png
    responses:
      "200": { content: { image/png: *binary } }
      "410": *discarded
      "422": *undecodable
  getImageTile: *resultCrop
  getMarkedImage: *resultCrop
  getReplayImageView: *resultCrop
  getTestImage: *image
  getTestImagePng: *png
  getTestImageView: *resultCrop
  getStudyImageView: *resultCrop
  getTestImageTile: *resultCrop
  addTestResults:
    responses:
      "409": &setFull { description: The set would be too large., content: *error }
  addTestFiles:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/TestFilesForm" } }
    responses:
      "409": *setFull
  getTaughtImageView: &crop
    responses:
      "200": *jpeg
      "422": *undecodable
  getReferenceView: *crop
  getReferenceTile: *crop
  getReference:
    responses:
      "200": { content: *original }
      "206": *partial
      "304": *notModified
      "416": *badRange
  getHeatmap:
    responses:
      "200":
        headers:
          X-Heatmap-Area: { description: "The area that it covers, in px: x1 y1 x2 y2.", schema: { type: string } }
          X-Heatmap-Low: { description: The score of black., schema: { type: number } }
          X-Heatmap-High: { description: The score of white., schema: { type: number } }
        content: { image/png: *binary }
  recordBulkDecision:
    responses:
      "409": { description: The id was used for a different decision on a result., content: *error }
  export:
    responses:
      "200":
        description: The file. Content-Disposition has its name.
        content:
          text/csv: *binary
          application/x-ndjson: *binary
          application/vnd.apache.parquet: *binary
          application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: *binary
          text/plain: *binary
          application/zip: *binary
  getBackup:
    responses:
      "200":
        description: A tar archive that is compressed with Zstandard.
        content:
          application/zstd: *binary
      "409": { description: The node is in a cluster or lacks disk space., content: *error }
  exportProduct:
    responses:
      "200":
        description: The archive.
        content:
          application/zip: *binary
      "409": { description: The archive would be too large., content: *error }
  importProduct:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/ImportProductForm" } }
  installAddon:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/InstallAddonForm" } }
    responses:
      "409": { description: The download has failed., content: *error }
  recordGolden:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/RecordGoldenForm" } }
  exportAudit:
    responses:
      "200":
        description: The entries, one on each line.
        content:
          application/x-ndjson: *binary
  applyRecipe:
    responses:
      "409": { description: "The recipe cannot judge, for example without its model.", content: *error }
      "412": &staleRecipe { description: The change is not based on the active revision., content: *error }
  retireRecipe:
    responses:
      "409": { description: The recipe is in use., content: *error }
      "412": *staleRecipe
  saveThresholds:
    responses:
      "409": { description: "A confirmed defect would pass, or the YAML cannot be edited.", content: *error }
      "412": { description: The recipe or its model has changed., content: *error }
  addCamera: &cameraChange
    responses:
      "409": { description: "The station is in production and that was not confirmed, or the camera refuses.", content: *error }
      "412": { description: The agent's file has an edit that is not in effect., content: *error }
  changeCamera: *cameraChange
  triggerCamera: *cameraChange
  removeCamera: *cameraChange
  getPreview:
    responses:
      "422": *undecodable
  cancelReplay:
    responses:
      "409": { description: The replay is done or has failed., content: *error }
  checkDraft:
    responses:
      "409": { description: The draft is released or discarded., content: *error }
      "412": *staleRecipe
  importModel:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/ImportModelForm" } }
  uploadModel:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/UploadModelForm" } }
    responses:
      "409": { description: The version exists with other files., content: *error }
  removeModel:
    responses:
      "409": { description: "The version is active, named by a recipe, judging, or was not pushed.", content: *error }
  checkRecipe:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/CheckRecipeForm" } }
  fitSettings:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/FitSettingsForm" } }
  proposeLimits:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/ProposeLimitsForm" } }
  inspectImage:
    parameters:
      - { name: Idempotency-Key, in: header, description: Another way to give `idempotency_key`., schema: { type: string } }
      - name: field
        in: query
        description: One of the plant's own fields as NAME=VALUE, such as cavity=3. Repeat it for up to 16 fields.
        schema: { type: array, items: { type: string } }
    requestBody:
      required: true
      content:
        application/octet-stream: *binary
        image/jpeg: *binary
        image/png: *binary
        image/bmp: *binary
        image/tiff: *binary
        multipart/form-data:
          schema: { type: object, required: [file], properties: { file: { type: string, format: binary } } }
    responses:
      "409":
        description: The station is armed, or the idempotency key was used for another image, serial or recipe.
        content: *error
      "413": { description: The image is or unpacks to more than limits.frame_bytes., content: *error }
      "415": { description: The body is not one image file of 8 bits. Nothing was recorded., content: *error }
      "503":
        description: The node is full or has lost its database, or the result is not recorded yet. Repeat the call with the same idempotency key.
        content: *error
      "507": null
  convertImage:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/ConvertImageForm" } }
    responses:
      "200": { content: { image/png: *binary, image/jpeg: *binary } }
      "422": *undecodable
  tryImage:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/TryImageForm" } }
  findPart:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/FindPartForm" } }
  uploadBeltVideo:
    requestBody:
      content:
        application/json: null
        multipart/form-data: { schema: { $ref: "#/components/schemas/BeltVideoForm" } }
  proposeRecipe:
    requestBody:
      content:
        multipart/form-data:
          schema:
            type: object
            properties:
              request: { $ref: "#/components/schemas/ProposeRecipeRequest" }
              image:
                description: Images of good parts, which give the image limits. A tool takes its settings from the first.
                type: array
                items: { type: string, format: binary }
  teachCollection:
    requestBody:
      content:
        multipart/form-data:
          schema:
            type: object
            properties:
              request: { $ref: "#/components/schemas/TeachCollectionRequest" }
              template:
                description: New templates of the edited recipe, as files named KEY.png or KEY.jpg.
                type: array
                items: { type: string, format: binary }
    responses:
      "409": { description: "The name is in use, or the model cannot be taught.", content: *error }
  saveUnfinishedProduct:
    requestBody:
      content:
        multipart/form-data:
          schema:
            type: object
            properties:
              request: { $ref: "#/components/schemas/SaveUnfinishedProductRequest" }
              template:
                description: New templates of the edited recipe, as files named KEY.png or KEY.jpg.
                type: array
                items: { type: string, format: binary }
  getTemplate:
    responses:
      "200": { content: *original }
  saveDraft:
    requestBody:
      content:
        multipart/form-data:
          schema:
            type: object
            properties:
              request: { $ref: "#/components/schemas/SaveDraftRequest" }
              template:
                description: New templates of the last recipe, as files named KEY.png or KEY.jpg.
                type: array
                items: { type: string, format: binary }
  getSample:
    responses:
      "200": *jpeg
  writeHandshake: &handshake
    responses:
      "409": { description: The station is not in arming.stations., content: *error }
  selectProduct: *handshake
  listCertificates: &certificates
    responses:
      "409": &noTLS { description: The node listens on loopback only and uses no certificates., content: *error }
  issueCertificate: *certificates
  replaceCA: *certificates
  revokeCertificate:
    responses:
      "409": *noTLS
  invite:
    responses:
      "409": { description: The node is in no cluster., content: *error }
  forget:
    responses:
      "409": { description: "That node runs, or this one is in no cluster.", content: *error }
  getFirstAdmin:
    security: []
  createFirstAdmin:
    security: []
    responses:
      "200": { description: The account exists now., content: { application/json: { schema: { type: object } } } }
      "401": { description: The token is wrong., content: *error }
      "409": { description: The link is no longer valid., content: *error }
  logIn:
    security: []
  changePassword:
    security: []
  logOut:
    security: []
    responses:
      "200": null
      "204": { description: The session has ended. }
      "507": null
  getReadiness:
    responses:
      "200": { description: The node is ready. }
      "503":
        description: The node is not ready.
        content:
          application/json: { schema: { $ref: "#/components/schemas/Readiness" } }

# In a response, a field that holds a message or a time may be null, unless it is listed here.
neverNull:
  TeachingReport: [budget]
  SaveUnfinishedProductResponse: [product]
  UnfinishedProduct: [edited]
  TryImageResponse: [judgement, budget]
  CheckInterlockResponse: [checkedAt]
  ClaimResponse: [claim, result]
  ClassScores: [current]
  Defect: [box]
  ErrorRates: [falseCalls, escapes]
  GetDraftResponse: [draft]
  GetModelResponse: [model]
  GetPartResponse: [part]
  GetRecipeResponse: [recipe]
  GetResultResponse: [result]
  GetScoresResponse: [recipe, model]
  Judgement: [model, recipe, timings]
  TeachingComparison: [active, candidate]
  LineRates: [called, passed, rates]
  Model: [ref]
  Part: [firstFrameAt, lastFrameAt]
  Product: [model]
  Recipe: [ref, model]
  RecordDispositionsResponse: [result]
  RecordPartDispositionsResponse: [part]
  Repair: [at]
  CollectionImage: [item]
  CollectionSummary: [recipe, model]
  GetCollectionResponse: [summary]
  TestCollectionResponse: [summary]
  Release: [time]
  CancelReplayResponse: [replay]
  GetReplayResponse: [replay]
  Replay: [draft, startedAt]
  ReplayComparison: [draft, baseline]
  ReplayReport: [unseen, learned, all, draftLatency, baselineLatency]
  ReplayScore: [escapes, falseCalls]
  ReplaySide: [recipe, model]
  Result: [key, effective, frame, image]
  RuleChange: [from, to]
  SaveDraftResponse: [draft]
  SetJobResponse: [job]
  SetSerialResponse: [part]
  StatsFigures: [parts, defects]
  StatsGroup: [from, to, parts, defects]
  StatsReport: [from, to, now, total]
  ThresholdOutcome: [thresholds, escapes]
