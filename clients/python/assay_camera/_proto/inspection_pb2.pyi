from . import types_pb2 as _types_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class JobClass(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    JOB_CLASS_LINE: _ClassVar[JobClass]
    JOB_CLASS_BULK: _ClassVar[JobClass]
    JOB_CLASS_BACKGROUND: _ClassVar[JobClass]
JOB_CLASS_LINE: JobClass
JOB_CLASS_BULK: JobClass
JOB_CLASS_BACKGROUND: JobClass

class InspectImageRequest(_message.Message):
    __slots__ = ("recipe", "image", "serial", "lot", "view", "reference", "run_id", "line", "station", "camera", "idempotency_key", "age", "budget", "camera_settings", "sensor", "camera_serial", "simulated", "interlock", "fields")
    class FieldsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    IMAGE_FIELD_NUMBER: _ClassVar[int]
    SERIAL_FIELD_NUMBER: _ClassVar[int]
    LOT_FIELD_NUMBER: _ClassVar[int]
    VIEW_FIELD_NUMBER: _ClassVar[int]
    REFERENCE_FIELD_NUMBER: _ClassVar[int]
    RUN_ID_FIELD_NUMBER: _ClassVar[int]
    LINE_FIELD_NUMBER: _ClassVar[int]
    STATION_FIELD_NUMBER: _ClassVar[int]
    CAMERA_FIELD_NUMBER: _ClassVar[int]
    IDEMPOTENCY_KEY_FIELD_NUMBER: _ClassVar[int]
    AGE_FIELD_NUMBER: _ClassVar[int]
    BUDGET_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SETTINGS_FIELD_NUMBER: _ClassVar[int]
    SENSOR_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SERIAL_FIELD_NUMBER: _ClassVar[int]
    SIMULATED_FIELD_NUMBER: _ClassVar[int]
    INTERLOCK_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    recipe: str
    image: bytes
    serial: str
    lot: str
    view: str
    reference: str
    run_id: str
    line: str
    station: str
    camera: str
    idempotency_key: str
    age: _duration_pb2.Duration
    budget: _duration_pb2.Duration
    camera_settings: str
    sensor: str
    camera_serial: str
    simulated: bool
    interlock: bool
    fields: _containers.ScalarMap[str, str]
    def __init__(self, recipe: _Optional[str] = ..., image: _Optional[bytes] = ..., serial: _Optional[str] = ..., lot: _Optional[str] = ..., view: _Optional[str] = ..., reference: _Optional[str] = ..., run_id: _Optional[str] = ..., line: _Optional[str] = ..., station: _Optional[str] = ..., camera: _Optional[str] = ..., idempotency_key: _Optional[str] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., budget: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., camera_settings: _Optional[str] = ..., sensor: _Optional[str] = ..., camera_serial: _Optional[str] = ..., simulated: bool = ..., interlock: bool = ..., fields: _Optional[_Mapping[str, str]] = ...) -> None: ...

class InspectImageResponse(_message.Message):
    __slots__ = ("verdict", "reason", "detail", "result_id", "defects", "values", "codes", "line", "station", "repeated", "recipe", "objects", "interlock", "warning")
    class ValuesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: _types_pb2.ToolValue
        def __init__(self, key: _Optional[str] = ..., value: _Optional[_Union[_types_pb2.ToolValue, _Mapping]] = ...) -> None: ...
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    RESULT_ID_FIELD_NUMBER: _ClassVar[int]
    DEFECTS_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    CODES_FIELD_NUMBER: _ClassVar[int]
    LINE_FIELD_NUMBER: _ClassVar[int]
    STATION_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    OBJECTS_FIELD_NUMBER: _ClassVar[int]
    INTERLOCK_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    verdict: _types_pb2.Verdict
    reason: str
    detail: str
    result_id: str
    defects: _containers.RepeatedCompositeFieldContainer[_types_pb2.Defect]
    values: _containers.MessageMap[str, _types_pb2.ToolValue]
    codes: _containers.RepeatedCompositeFieldContainer[_types_pb2.CodeReading]
    line: str
    station: str
    repeated: bool
    recipe: _types_pb2.RecipeRef
    objects: _containers.RepeatedCompositeFieldContainer[_types_pb2.ObjectResult]
    interlock: InterlockAnswer
    warning: str
    def __init__(self, verdict: _Optional[_Union[_types_pb2.Verdict, str]] = ..., reason: _Optional[str] = ..., detail: _Optional[str] = ..., result_id: _Optional[str] = ..., defects: _Optional[_Iterable[_Union[_types_pb2.Defect, _Mapping]]] = ..., values: _Optional[_Mapping[str, _types_pb2.ToolValue]] = ..., codes: _Optional[_Iterable[_Union[_types_pb2.CodeReading, _Mapping]]] = ..., line: _Optional[str] = ..., station: _Optional[str] = ..., repeated: bool = ..., recipe: _Optional[_Union[_types_pb2.RecipeRef, _Mapping]] = ..., objects: _Optional[_Iterable[_Union[_types_pb2.ObjectResult, _Mapping]]] = ..., interlock: _Optional[_Union[InterlockAnswer, _Mapping]] = ..., warning: _Optional[str] = ...) -> None: ...

class InterlockAnswer(_message.Message):
    __slots__ = ("allowed", "refusal", "detail", "problem")
    ALLOWED_FIELD_NUMBER: _ClassVar[int]
    REFUSAL_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    allowed: bool
    refusal: str
    detail: str
    problem: _types_pb2.Problem
    def __init__(self, allowed: bool = ..., refusal: _Optional[str] = ..., detail: _Optional[str] = ..., problem: _Optional[_Union[_types_pb2.Problem, _Mapping]] = ...) -> None: ...

class InspectRequest(_message.Message):
    __slots__ = ("hello", "frame", "announced", "dropped", "state", "unobserved")
    HELLO_FIELD_NUMBER: _ClassVar[int]
    FRAME_FIELD_NUMBER: _ClassVar[int]
    ANNOUNCED_FIELD_NUMBER: _ClassVar[int]
    DROPPED_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    UNOBSERVED_FIELD_NUMBER: _ClassVar[int]
    hello: Hello
    frame: Frame
    announced: Announced
    dropped: Dropped
    state: CameraState
    unobserved: Unobserved
    def __init__(self, hello: _Optional[_Union[Hello, _Mapping]] = ..., frame: _Optional[_Union[Frame, _Mapping]] = ..., announced: _Optional[_Union[Announced, _Mapping]] = ..., dropped: _Optional[_Union[Dropped, _Mapping]] = ..., state: _Optional[_Union[CameraState, _Mapping]] = ..., unobserved: _Optional[_Union[Unobserved, _Mapping]] = ...) -> None: ...

class InspectResponse(_message.Message):
    __slots__ = ("welcome", "answer", "credit", "recorded", "heartbeat", "assigned", "boxes")
    WELCOME_FIELD_NUMBER: _ClassVar[int]
    ANSWER_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    RECORDED_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    ASSIGNED_FIELD_NUMBER: _ClassVar[int]
    BOXES_FIELD_NUMBER: _ClassVar[int]
    welcome: Welcome
    answer: Answer
    credit: Credit
    recorded: Recorded
    heartbeat: Heartbeat
    assigned: RecipeAssignment
    boxes: Boxes
    def __init__(self, welcome: _Optional[_Union[Welcome, _Mapping]] = ..., answer: _Optional[_Union[Answer, _Mapping]] = ..., credit: _Optional[_Union[Credit, _Mapping]] = ..., recorded: _Optional[_Union[Recorded, _Mapping]] = ..., heartbeat: _Optional[_Union[Heartbeat, _Mapping]] = ..., assigned: _Optional[_Union[RecipeAssignment, _Mapping]] = ..., boxes: _Optional[_Union[Boxes, _Mapping]] = ...) -> None: ...

class Hello(_message.Message):
    __slots__ = ("line", "station", "camera", "session", "recipe", "client", "sent", "state", "view", "simulated", "settable", "settings_view", "files", "free_running")
    LINE_FIELD_NUMBER: _ClassVar[int]
    STATION_FIELD_NUMBER: _ClassVar[int]
    CAMERA_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    SENT_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    VIEW_FIELD_NUMBER: _ClassVar[int]
    SIMULATED_FIELD_NUMBER: _ClassVar[int]
    SETTABLE_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_VIEW_FIELD_NUMBER: _ClassVar[int]
    FILES_FIELD_NUMBER: _ClassVar[int]
    FREE_RUNNING_FIELD_NUMBER: _ClassVar[int]
    line: str
    station: str
    camera: str
    session: str
    recipe: str
    client: str
    sent: SendTime
    state: CameraState
    view: str
    simulated: bool
    settable: bool
    settings_view: str
    files: bool
    free_running: bool
    def __init__(self, line: _Optional[str] = ..., station: _Optional[str] = ..., camera: _Optional[str] = ..., session: _Optional[str] = ..., recipe: _Optional[str] = ..., client: _Optional[str] = ..., sent: _Optional[_Union[SendTime, _Mapping]] = ..., state: _Optional[_Union[CameraState, _Mapping]] = ..., view: _Optional[str] = ..., simulated: bool = ..., settable: bool = ..., settings_view: _Optional[str] = ..., files: bool = ..., free_running: bool = ...) -> None: ...

class CameraState(_message.Message):
    __slots__ = ("fault", "camera_settings", "auto_brightness")
    FAULT_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SETTINGS_FIELD_NUMBER: _ClassVar[int]
    AUTO_BRIGHTNESS_FIELD_NUMBER: _ClassVar[int]
    fault: str
    camera_settings: str
    auto_brightness: bool
    def __init__(self, fault: _Optional[str] = ..., camera_settings: _Optional[str] = ..., auto_brightness: bool = ...) -> None: ...

class SendTime(_message.Message):
    __slots__ = ("monotonic", "wall")
    MONOTONIC_FIELD_NUMBER: _ClassVar[int]
    WALL_FIELD_NUMBER: _ClassVar[int]
    monotonic: _duration_pb2.Duration
    wall: _timestamp_pb2.Timestamp
    def __init__(self, monotonic: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., wall: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class Welcome(_message.Message):
    __slots__ = ("node", "max_message_bytes", "max_pixels", "credits", "peers", "recipes", "heartbeat_interval", "assigned", "cannot_record", "database_unreachable", "holder")
    NODE_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_PIXELS_FIELD_NUMBER: _ClassVar[int]
    CREDITS_FIELD_NUMBER: _ClassVar[int]
    PEERS_FIELD_NUMBER: _ClassVar[int]
    RECIPES_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_INTERVAL_FIELD_NUMBER: _ClassVar[int]
    ASSIGNED_FIELD_NUMBER: _ClassVar[int]
    CANNOT_RECORD_FIELD_NUMBER: _ClassVar[int]
    DATABASE_UNREACHABLE_FIELD_NUMBER: _ClassVar[int]
    HOLDER_FIELD_NUMBER: _ClassVar[int]
    node: str
    max_message_bytes: int
    max_pixels: int
    credits: int
    peers: _containers.RepeatedScalarFieldContainer[str]
    recipes: _containers.RepeatedCompositeFieldContainer[RecipeSummary]
    heartbeat_interval: _duration_pb2.Duration
    assigned: RecipeAssignment
    cannot_record: bool
    database_unreachable: bool
    holder: _types_pb2.StationHolder
    def __init__(self, node: _Optional[str] = ..., max_message_bytes: _Optional[int] = ..., max_pixels: _Optional[int] = ..., credits: _Optional[int] = ..., peers: _Optional[_Iterable[str]] = ..., recipes: _Optional[_Iterable[_Union[RecipeSummary, _Mapping]]] = ..., heartbeat_interval: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., assigned: _Optional[_Union[RecipeAssignment, _Mapping]] = ..., cannot_record: bool = ..., database_unreachable: bool = ..., holder: _Optional[_Union[_types_pb2.StationHolder, _Mapping]] = ...) -> None: ...

class RecipeSummary(_message.Message):
    __slots__ = ("name", "recipe", "fallback", "budget", "ready", "camera_settings", "belt")
    NAME_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    FALLBACK_FIELD_NUMBER: _ClassVar[int]
    BUDGET_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SETTINGS_FIELD_NUMBER: _ClassVar[int]
    BELT_FIELD_NUMBER: _ClassVar[int]
    name: str
    recipe: _types_pb2.RecipeRef
    fallback: _types_pb2.Verdict
    budget: _duration_pb2.Duration
    ready: bool
    camera_settings: str
    belt: _types_pb2.Belt
    def __init__(self, name: _Optional[str] = ..., recipe: _Optional[_Union[_types_pb2.RecipeRef, _Mapping]] = ..., fallback: _Optional[_Union[_types_pb2.Verdict, str]] = ..., budget: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., ready: bool = ..., camera_settings: _Optional[str] = ..., belt: _Optional[_Union[_types_pb2.Belt, _Mapping]] = ...) -> None: ...

class Frame(_message.Message):
    __slots__ = ("header", "job", "shared", "for_boxes", "image")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    SHARED_FIELD_NUMBER: _ClassVar[int]
    FOR_BOXES_FIELD_NUMBER: _ClassVar[int]
    IMAGE_FIELD_NUMBER: _ClassVar[int]
    header: FrameHeader
    job: Job
    shared: SharedImage
    for_boxes: bool
    image: bytes
    def __init__(self, header: _Optional[_Union[FrameHeader, _Mapping]] = ..., job: _Optional[_Union[Job, _Mapping]] = ..., shared: _Optional[_Union[SharedImage, _Mapping]] = ..., for_boxes: bool = ..., image: _Optional[bytes] = ...) -> None: ...

class SharedImage(_message.Message):
    __slots__ = ("pool", "slot", "size")
    POOL_FIELD_NUMBER: _ClassVar[int]
    SLOT_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    pool: bytes
    slot: int
    size: int
    def __init__(self, pool: _Optional[bytes] = ..., slot: _Optional[int] = ..., size: _Optional[int] = ...) -> None: ...

class Job(_message.Message):
    __slots__ = ("key", "recipe_digest", "model_digest", "time_left", "calibration", "local_time", "expiry", "guest", "link_test")
    KEY_FIELD_NUMBER: _ClassVar[int]
    RECIPE_DIGEST_FIELD_NUMBER: _ClassVar[int]
    MODEL_DIGEST_FIELD_NUMBER: _ClassVar[int]
    CLASS_FIELD_NUMBER: _ClassVar[int]
    TIME_LEFT_FIELD_NUMBER: _ClassVar[int]
    CALIBRATION_FIELD_NUMBER: _ClassVar[int]
    LOCAL_TIME_FIELD_NUMBER: _ClassVar[int]
    EXPIRY_FIELD_NUMBER: _ClassVar[int]
    GUEST_FIELD_NUMBER: _ClassVar[int]
    LINK_TEST_FIELD_NUMBER: _ClassVar[int]
    key: _types_pb2.FrameKey
    recipe_digest: str
    model_digest: str
    time_left: _duration_pb2.Duration
    calibration: int
    local_time: str
    expiry: str
    guest: bool
    link_test: bool
    def __init__(self, key: _Optional[_Union[_types_pb2.FrameKey, _Mapping]] = ..., recipe_digest: _Optional[str] = ..., model_digest: _Optional[str] = ..., time_left: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., calibration: _Optional[int] = ..., local_time: _Optional[str] = ..., expiry: _Optional[str] = ..., guest: bool = ..., link_test: bool = ..., **kwargs) -> None: ...

class FrameHeader(_message.Message):
    __slots__ = ("seq", "attempt", "view", "reference", "serial", "run_id", "lot", "work_order", "product", "recipe", "captured_at", "encoder", "budget", "simulated", "format", "pixel_format", "width", "height", "stride", "age", "sent", "segments", "exposure", "sensor", "camera_settings", "camera_serial", "deliberate_repeat", "sample", "backdated", "seen_arriving", "watched", "date_confirmed", "in_view", "fields")
    class FieldsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    SEQ_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    VIEW_FIELD_NUMBER: _ClassVar[int]
    REFERENCE_FIELD_NUMBER: _ClassVar[int]
    SERIAL_FIELD_NUMBER: _ClassVar[int]
    RUN_ID_FIELD_NUMBER: _ClassVar[int]
    LOT_FIELD_NUMBER: _ClassVar[int]
    WORK_ORDER_FIELD_NUMBER: _ClassVar[int]
    PRODUCT_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    CAPTURED_AT_FIELD_NUMBER: _ClassVar[int]
    ENCODER_FIELD_NUMBER: _ClassVar[int]
    BUDGET_FIELD_NUMBER: _ClassVar[int]
    SIMULATED_FIELD_NUMBER: _ClassVar[int]
    FORMAT_FIELD_NUMBER: _ClassVar[int]
    PIXEL_FORMAT_FIELD_NUMBER: _ClassVar[int]
    WIDTH_FIELD_NUMBER: _ClassVar[int]
    HEIGHT_FIELD_NUMBER: _ClassVar[int]
    STRIDE_FIELD_NUMBER: _ClassVar[int]
    AGE_FIELD_NUMBER: _ClassVar[int]
    SENT_FIELD_NUMBER: _ClassVar[int]
    SEGMENTS_FIELD_NUMBER: _ClassVar[int]
    EXPOSURE_FIELD_NUMBER: _ClassVar[int]
    SENSOR_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SETTINGS_FIELD_NUMBER: _ClassVar[int]
    CAMERA_SERIAL_FIELD_NUMBER: _ClassVar[int]
    DELIBERATE_REPEAT_FIELD_NUMBER: _ClassVar[int]
    SAMPLE_FIELD_NUMBER: _ClassVar[int]
    BACKDATED_FIELD_NUMBER: _ClassVar[int]
    SEEN_ARRIVING_FIELD_NUMBER: _ClassVar[int]
    WATCHED_FIELD_NUMBER: _ClassVar[int]
    DATE_CONFIRMED_FIELD_NUMBER: _ClassVar[int]
    IN_VIEW_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    seq: int
    attempt: int
    view: str
    reference: str
    serial: str
    run_id: str
    lot: str
    work_order: str
    product: str
    recipe: str
    captured_at: _timestamp_pb2.Timestamp
    encoder: int
    budget: _duration_pb2.Duration
    simulated: bool
    format: _types_pb2.ImageFormat
    pixel_format: int
    width: int
    height: int
    stride: int
    age: _duration_pb2.Duration
    sent: SendTime
    segments: int
    exposure: _duration_pb2.Duration
    sensor: str
    camera_settings: str
    camera_serial: str
    deliberate_repeat: bool
    sample: bool
    backdated: bool
    seen_arriving: bool
    watched: bool
    date_confirmed: bool
    in_view: _duration_pb2.Duration
    fields: _containers.ScalarMap[str, str]
    def __init__(self, seq: _Optional[int] = ..., attempt: _Optional[int] = ..., view: _Optional[str] = ..., reference: _Optional[str] = ..., serial: _Optional[str] = ..., run_id: _Optional[str] = ..., lot: _Optional[str] = ..., work_order: _Optional[str] = ..., product: _Optional[str] = ..., recipe: _Optional[str] = ..., captured_at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., encoder: _Optional[int] = ..., budget: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., simulated: bool = ..., format: _Optional[_Union[_types_pb2.ImageFormat, str]] = ..., pixel_format: _Optional[int] = ..., width: _Optional[int] = ..., height: _Optional[int] = ..., stride: _Optional[int] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., sent: _Optional[_Union[SendTime, _Mapping]] = ..., segments: _Optional[int] = ..., exposure: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., sensor: _Optional[str] = ..., camera_settings: _Optional[str] = ..., camera_serial: _Optional[str] = ..., deliberate_repeat: bool = ..., sample: bool = ..., backdated: bool = ..., seen_arriving: bool = ..., watched: bool = ..., date_confirmed: bool = ..., in_view: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., fields: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Announced(_message.Message):
    __slots__ = ("seq", "verdict", "reason", "at", "simulated", "age", "sent")
    SEQ_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    SIMULATED_FIELD_NUMBER: _ClassVar[int]
    AGE_FIELD_NUMBER: _ClassVar[int]
    SENT_FIELD_NUMBER: _ClassVar[int]
    seq: int
    verdict: _types_pb2.Verdict
    reason: str
    at: _timestamp_pb2.Timestamp
    simulated: bool
    age: _duration_pb2.Duration
    sent: SendTime
    def __init__(self, seq: _Optional[int] = ..., verdict: _Optional[_Union[_types_pb2.Verdict, str]] = ..., reason: _Optional[str] = ..., at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., simulated: bool = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., sent: _Optional[_Union[SendTime, _Mapping]] = ...) -> None: ...

class Dropped(_message.Message):
    __slots__ = ("first_seq", "last_seq", "reason", "simulated", "at", "serial", "recipe", "detail", "run_id", "age", "sent", "header", "is_part")
    FIRST_SEQ_FIELD_NUMBER: _ClassVar[int]
    LAST_SEQ_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    SIMULATED_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    SERIAL_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    RUN_ID_FIELD_NUMBER: _ClassVar[int]
    AGE_FIELD_NUMBER: _ClassVar[int]
    SENT_FIELD_NUMBER: _ClassVar[int]
    HEADER_FIELD_NUMBER: _ClassVar[int]
    IS_PART_FIELD_NUMBER: _ClassVar[int]
    first_seq: int
    last_seq: int
    reason: str
    simulated: bool
    at: _timestamp_pb2.Timestamp
    serial: str
    recipe: str
    detail: str
    run_id: str
    age: _duration_pb2.Duration
    sent: SendTime
    header: FrameHeader
    is_part: bool
    def __init__(self, first_seq: _Optional[int] = ..., last_seq: _Optional[int] = ..., reason: _Optional[str] = ..., simulated: bool = ..., at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., serial: _Optional[str] = ..., recipe: _Optional[str] = ..., detail: _Optional[str] = ..., run_id: _Optional[str] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., sent: _Optional[_Union[SendTime, _Mapping]] = ..., header: _Optional[_Union[FrameHeader, _Mapping]] = ..., is_part: bool = ...) -> None: ...

class Boxes(_message.Message):
    __slots__ = ("seq", "parts", "violation", "error")
    SEQ_FIELD_NUMBER: _ClassVar[int]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    VIOLATION_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    seq: int
    parts: _containers.RepeatedCompositeFieldContainer[FoundPart]
    violation: str
    error: str
    def __init__(self, seq: _Optional[int] = ..., parts: _Optional[_Iterable[_Union[FoundPart, _Mapping]]] = ..., violation: _Optional[str] = ..., error: _Optional[str] = ...) -> None: ...

class FoundPart(_message.Message):
    __slots__ = ("box", "score")
    BOX_FIELD_NUMBER: _ClassVar[int]
    SCORE_FIELD_NUMBER: _ClassVar[int]
    box: _types_pb2.Box
    score: float
    def __init__(self, box: _Optional[_Union[_types_pb2.Box, _Mapping]] = ..., score: _Optional[float] = ...) -> None: ...

class Unobserved(_message.Message):
    __slots__ = ("report", "number", "age", "duration", "video_time", "reason", "detail", "recipe", "lot")
    REPORT_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    AGE_FIELD_NUMBER: _ClassVar[int]
    DURATION_FIELD_NUMBER: _ClassVar[int]
    VIDEO_TIME_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    LOT_FIELD_NUMBER: _ClassVar[int]
    report: int
    number: int
    age: _duration_pb2.Duration
    duration: _duration_pb2.Duration
    video_time: _duration_pb2.Duration
    reason: str
    detail: str
    recipe: str
    lot: str
    def __init__(self, report: _Optional[int] = ..., number: _Optional[int] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., video_time: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., reason: _Optional[str] = ..., detail: _Optional[str] = ..., recipe: _Optional[str] = ..., lot: _Optional[str] = ...) -> None: ...

class Answer(_message.Message):
    __slots__ = ("seq", "result_id", "verdict", "effective", "judgement", "recorded", "repeated", "duplicate", "warning")
    SEQ_FIELD_NUMBER: _ClassVar[int]
    RESULT_ID_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    EFFECTIVE_FIELD_NUMBER: _ClassVar[int]
    JUDGEMENT_FIELD_NUMBER: _ClassVar[int]
    RECORDED_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    seq: int
    result_id: str
    verdict: _types_pb2.Verdict
    effective: _types_pb2.EffectiveVerdict
    judgement: _types_pb2.Judgement
    recorded: bool
    repeated: bool
    duplicate: bool
    warning: str
    def __init__(self, seq: _Optional[int] = ..., result_id: _Optional[str] = ..., verdict: _Optional[_Union[_types_pb2.Verdict, str]] = ..., effective: _Optional[_Union[_types_pb2.EffectiveVerdict, _Mapping]] = ..., judgement: _Optional[_Union[_types_pb2.Judgement, _Mapping]] = ..., recorded: bool = ..., repeated: bool = ..., duplicate: bool = ..., warning: _Optional[str] = ...) -> None: ...

class RecipeAssignment(_message.Message):
    __slots__ = ("recipe",)
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    recipe: RecipeSummary
    def __init__(self, recipe: _Optional[_Union[RecipeSummary, _Mapping]] = ...) -> None: ...

class Heartbeat(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Credit(_message.Message):
    __slots__ = ("frames",)
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    frames: int
    def __init__(self, frames: _Optional[int] = ...) -> None: ...

class Recorded(_message.Message):
    __slots__ = ("announced", "dropped", "unobserved")
    ANNOUNCED_FIELD_NUMBER: _ClassVar[int]
    DROPPED_FIELD_NUMBER: _ClassVar[int]
    UNOBSERVED_FIELD_NUMBER: _ClassVar[int]
    announced: _containers.RepeatedScalarFieldContainer[int]
    dropped: _containers.RepeatedScalarFieldContainer[int]
    unobserved: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, announced: _Optional[_Iterable[int]] = ..., dropped: _Optional[_Iterable[int]] = ..., unobserved: _Optional[_Iterable[int]] = ...) -> None: ...
